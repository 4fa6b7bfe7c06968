#!/usr/bin/env python3
"""Compares the Raft model with hosted etcd. results/fidelity.md summarizes the table.

Both systems get the same workload and faults. Each figure is a median over the seeds. Exits with 1 if too few of the
held-out figures agree.
"""

import argparse
import concurrent.futures
import json
import os
import pathlib
import statistics
import subprocess
import sys

HEALING = pathlib.Path(__file__).resolve().parents[1] / "scenarios/healing"
ETCD, MODEL = HEALING / "etcd/cluster.yaml", HEALING / "like-etcd.yaml"
SETTINGS = [
    "duration=10s",
    "heal_at=10s",
    "workload={type: register, clients: 3, think: 100ms, keys: 16}",
    "expect=[safety]",
]
# The faults that both systems support. NODE stands for `leader` or `follower`.
FAULTS = {
    "crash": "for: 8s, crash: NODE",
    "restart": "restart: NODE",
    "power": "for: 8s, power: NODE",
    "pause": "for: 8s, pause: NODE",
    "isolation": "for: 8s, partition: {isolate: NODE}",
    "receives nothing": "for: 8s, partition: {from: others, to: NODE}",
    "sends nothing": "for: 8s, partition: {from: NODE, to: others}",
    "latency of 50 ms": "for: 8s, latency: {from: NODE, to: others, add: 50ms}",
    "loss of 10 %": "for: 8s, link: {from: NODE, to: others, drop: 10%}",
    "sync of 80 ms": "for: 8s, disk: {nodes: NODE, sync: 80ms}",
    "sync of 400 ms": "for: 8s, disk: {nodes: NODE, sync: 400ms}",
    "stalled disk": "for: 8s, disk: {nodes: NODE, stall: true}",
    "full disk": "for: 8s, disk: {nodes: NODE, full: true}",
    "slow process": "for: 8s, slow: {nodes: NODE, each: 5ms}",
    "frozen clock": "for: 8s, clock: {nodes: NODE, freeze: true}",
}
ROWS = [(fault, node) for fault in FAULTS for node in ("leader", "follower")]
# The model was fitted without seeing these rows.
HELD_OUT = ROWS[2::3]
MAX_FACTOR = 1.5
MIN_AGREEMENT = 0.8
# These clients cannot resolve shorter outages, so all of them count as this long.
MIN_OUTAGE_MS = 300
UNITS = ("%", "ms", "ms")


def measure(program, scenario, row, seeds):
    """Returns the availability, the longest outage and the median latency."""
    fault, node = row
    settings = [*SETTINGS, "faults=[{at: 1s, " + FAULTS[fault].replace("NODE", node) + "}]"]
    if scenario == ETCD:
        settings += ["cluster.server.on_exit=restart", "settle.skip=[service-recovers, no-crash-loop]"]
    command = [
        program,
        "run",
        scenario,
        "--seeds",
        f"1..{seeds}",
        "--format",
        "json",
        "--quiet",
        "--artifacts",
        "none",
    ]
    done = subprocess.run(command + [f"--set={each}" for each in settings], capture_output=True, text=True)
    runs = [json.loads(line)["measures"] for line in done.stdout.splitlines()]
    if done.returncode not in (0, 2) or len(runs) != seeds:
        sys.exit(f"{scenario.name} failed with {fault} on the {node} (exit code {done.returncode}):\n{done.stderr}")
    return (
        statistics.median(run["availability"]["mean"] for run in runs),
        statistics.median(
            max(MIN_OUTAGE_MS, (run.get("unavailability") or {}).get("max", 0) / 1e6) for run in runs
        ),
        statistics.median(run["client_latency"]["p50"] / 1e6 for run in runs),
    )


def agrees(one, other):
    return max(one, other) <= MAX_FACTOR * min(one, other)


def print_table(rows, etcd, model):
    """Prints a table in which disagreements are bold. Returns the share of the figures that agree."""
    print("| Fault | On | Availability | Longest outage | Median latency |\n|---|---|---:|---:|---:|")
    for row in rows:
        figures = zip(etcd[row], model[row], UNITS)
        cells = [("{}" if agrees(a, b) else "**{}**").format(f"{a:.0f} / {b:.0f} {unit}") for a, b, unit in figures]
        print("| " + " | ".join([*row, *cells]) + " |")
    matches = [[agrees(*pair) for pair in zip(etcd[row], model[row])] for row in rows]
    agreeing, total = sum(map(sum, matches)), len(rows) * len(UNITS)
    print(
        f"\n{agreeing} of {total} figures agree, and all three in {sum(map(all, matches))} of {len(rows)} rows.\n"
    )
    return agreeing / total


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the Faultline executable")
    parser.add_argument("--seeds", type=int, default=3, help="the number of seeds (default: 3)")
    arguments = parser.parse_args()

    def measure_all(scenario):
        with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
            return dict(
                zip(ROWS, pool.map(lambda row: measure(arguments.program, scenario, row, arguments.seeds), ROWS))
            )

    model, etcd = measure_all(MODEL), measure_all(ETCD)
    print("Rows used for the calibration (etcd / model):\n")
    print_table([row for row in ROWS if row not in HELD_OUT], etcd, model)
    print("Held-out rows:\n")
    if print_table(HELD_OUT, etcd, model) < MIN_AGREEMENT:
        sys.exit(f"fewer than {MIN_AGREEMENT:.0%} of the held-out figures agree within a factor of {MAX_FACTOR}")


if __name__ == "__main__":
    main()
