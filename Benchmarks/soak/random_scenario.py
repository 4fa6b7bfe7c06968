#!/usr/bin/env python3
"""Prints a fault-free scenario with random settings for a built-in program and its environment.

The program's guarantees must hold under all of these settings. Any finding of a hunt is therefore a bug in the
program, a checker or the simulator.
"""

import argparse
import json
import random
from random import choice


def sometimes(**options):
    """Picks about half of the keys, and a random value for each."""
    return {key: choice(values) for key, values in options.items() if random.random() < 0.5}


def some(*items):
    return [item for item in items if random.random() < 0.5]


def network():
    latency = choice(["1ms", "15ms", "100us..5ms", {"lognormal": {"median": "2ms", "p99": "25ms"}}])
    datagrams = {"transport": "datagram"}
    datagrams |= sometimes(loss=["1%"], duplication=["5%"], reordering=["10%"], reorder_delay=["1ms..300ms"])
    slow_streams = {"setup": "5ms", "reconnect": {"initial": "50ms", "max": "400ms"}}
    transport = choice([datagrams, datagrams, slow_streams, {}])
    return {"latency": latency} | transport | sometimes(bandwidth=["10MB/s"], codec=["wire"])


def disks(nodes):
    sync = choice(["1ms", "100us..10ms", {"exponential": {"min": "500us", "mean": "4ms"}}])
    is_faulty = nodes >= 3 and random.random() < 0.3
    errors = {choice(["lost", "misdirected", "failure"]): "0.2%"} if is_faulty else {}
    return {"sync": sync} | errors | sometimes(write=["50us"], unsynced=["lost"])


def raft():
    nodes = choice([1, 2, 3, 3, 3, 4, 5, 5, 7])
    snapshots = {"entries": choice([5, 20, 100]), "keep": choice([0, 2, 30])}
    snapshots |= sometimes(chunk_size=["128B", "1KiB"], build_time=["5ms", "300ms"])
    settings = choice([{}, {"heartbeat": "100ms", "election_timeout": "500ms..1s"}]) | sometimes(
        pre_vote=[False],
        backoff=[True],
        clock_error=["10%"],
        batch=[1, 3, 10],
        batch_size=["256B", "4KiB"],
        in_flight=[4, 16],
        queue=[20, 200],
        segment=[4, 16],
        sessions=[64],
        snapshots=[snapshots, snapshots, "off"],
    )
    actions = some({"transfer_leadership": "random"}) if nodes > 1 else []
    if nodes > 3 and random.random() < 0.5:
        settings["voters"] = ["n1", "n2", "n3"]
        changes = some(
            {"turn": "random"},
            {"turn": "some"},
            {"add": "random", "remove": "random"},
            {"remove": "leader"},
            "abandon",
        )
        actions += [{"membership": change} for change in changes]
    seconds = choice([15, 25, 40])
    # Four entries per round trip cannot keep up with retries at 30 operations per second, so an overload would
    # never end.
    high_rate = "5/s" if settings.get("in_flight") == 4 else "30/s"
    workload = choice([{"rate": "5/s"}, {"rate": high_rate}, {"think": "200ms"}]) | {
        "clients": choice([1, 3, 6]),
        "keys": choice([1, 4, 40]),
        "mix": choice([{"put": "45%", "get": "35%", "cas": "20%"}, {"put": "30%", "get": "40%", "delete": "30%"}]),
        "reads": {mode: "50%" for mode in random.sample(["read_index", "lease", "follower", "log"], 2)},
        "start": "500ms",
        "stop": f"{seconds - 1}s",
    }
    guarantees = ["linearizable", "read_your_writes", "monotonic_reads", "committed_reads"]
    return {
        "duration": f"{seconds}s",
        "cluster": {"nodes": nodes, "raft": settings},
        "clocks": {"drift": "9%"} if "clock_error" in settings else {},
        "workload": workload,
        "hunt": {"with": some("wipe", "damage", "io_error") if nodes >= 3 else [], "actions": actions},
        "expect": [
            "safety",
            *guarantees,
            {"recovers": {"within": "6s"}},
            {"eventually": {"converges": "state", "within": "6s"}},
        ],
    }


def converging(program, nodes, settings, seconds):
    """Builds a gossip or CRDT scenario. These acknowledge writes that are on only one disk, so no disk is wiped."""
    return {
        "duration": f"{seconds}s",
        "cluster": {"nodes": nodes, "program": program, program: settings},
        "clocks": sometimes(drift=["1%"], offset=["1s", "10m"]),
        "hunt": {"with": some("damage", "io_error") if nodes >= 3 else []},
        "expect": ["safety", {"eventually": {"converges": "state", "within": f"{seconds * 4 // 9}s"}}],
    }


def gossip():
    return converging(
        "gossip", choice([3, 5, 12]), sometimes(fanout=[1], interval=["50ms", "300ms"], rumors=[1, 40]), 40
    )


def crdt():
    settings = sometimes(deltas=[1, 4], operations=[10, 300])
    return converging("crdt", choice([2, 3, 5, 8]), {"interval": choice(["100ms", "300ms"])} | settings, 40)


def mesh():
    # With `phi`, a few late hellos are enough to declare a live node dead.
    settings = sometimes(
        topology=["ring", {"random": {"degree": 3}}],
        hello=["500ms"],
        period=["500ms"],
        local_health=[4],
        suspicion_formula=["memberlist"],
        targets=["round_robin"],
    )
    # With the default factor, this formula can leave a node three periods to refute a suspicion, too few on lossy links.
    if "suspicion_formula" in settings:
        settings["suspicion"] = 6
    load = choice([{}, {"requests": "20/s"}, {"requests": "20/s", "work": "2ms", "healing": "on"}])
    return converging("mesh", choice([4, 6, 10, 16]), settings | load, 90)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("seed", help="lowercase letters, digits and hyphens; the same ones give the same scenario")
    seed = parser.parse_args().seed
    random.seed(seed)
    scenario = {"faultline": 1, "name": f"random-{seed}"} | choice([raft, raft, raft, raft, gossip, crdt, mesh])()
    scenario |= {"network": network(), "disks": disks(scenario["cluster"]["nodes"])} | sometimes(ties=["seeded"])
    scenario["hunt"] = {key: value for key, value in scenario["hunt"].items() if value}
    print(json.dumps(scenario, indent=1))


if __name__ == "__main__":
    main()
