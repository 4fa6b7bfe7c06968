#!/usr/bin/env python3
"""Runs the Lifeguard experiment with the mesh and with Debian's hashicorp/memberlist, and compares their results.

A false positive is a member declaring a healthy member dead. Those of slow and of healthy members are counted
separately. Exits with 1 if a count for plain SWIM differs, other than the one that results/fidelity.md explains.
Needs the Debian packages golang-go and golang-github-hashicorp-memberlist-dev.
"""

import argparse
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

from ruamel.yaml import YAML

ROOT = pathlib.Path(__file__).resolve().parents[1]
SLOW_MEMBERS = 16
# Maps each case to its local health limit, its suspicion factor, and whether slow members keep probing.
CASES = {
    "SWIM": (0, 1, False),
    "local health aware probe": (8, 1, False),
    "local health aware suspicion": (0, 6, False),
    "Lifeguard": (8, 6, False),
    "SWIM, with slow members that keep probing": (0, 1, True),
}
# Two counts agree if they differ by at most this factor, or if both are at most this small.
FACTOR, SMALL_COUNT = 1.5, 10
# The counts that must agree, by case and accusers. When slow members block, memberlist's healthy members accept a
# few of their claims, and the mesh's do not.
GATES = {
    ("SWIM", "slow"),
    ("SWIM, with slow members that keep probing", "slow"),
    ("SWIM, with slow members that keep probing", "healthy"),
}


def run(faultline, scenario, directory):
    """Runs a scenario, and returns its summary."""
    YAML(typ="safe").dump(scenario, directory / "run.yaml")
    command = [faultline, "run", directory / "run.yaml", "--format=json", "--no-gzip", f"--out={directory / 'out'}"]
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(done.stderr)
    return json.loads(done.stdout)


def of_mesh(faultline, scenario, directory):
    """Returns the numbers of false positives that slow and healthy members raised."""
    measures = run(faultline, scenario, directory)["measures"]
    total, healthy = (int(measures[name]["max"]) for name in ["false_deaths_of_healthy", "false_deaths_at_healthy"])
    return {"slow": total - healthy, "healthy": healthy}


def of_memberlist(faultline, scenario, directory):
    """Returns the same two numbers, from the output of the hosted members."""
    build = [
        "go",
        "build",
        "-trimpath",
        "-o",
        directory / "member",
        ROOT / "Benchmarks/scoreboards/memberlist/main.go",
    ]
    subprocess.run(build, env=os.environ | {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode"}, check=True)
    mesh = scenario["cluster"]["mesh"]
    command = (
        f"/scenario/member -local-health {mesh['local_health']} -suspicion-factor {mesh['max_suspicion_factor']}"
    )
    cluster = {"nodes": scenario["cluster"]["nodes"], "program": "server", "server": {"command": command}}
    network = {"latency": scenario["network"]["latency"]}
    run(faultline, scenario | {"cluster": cluster, "network": network}, directory)
    (log,) = directory.glob("out/*/*/output.log")
    deaths = re.findall(r" n(\d+) +\| declared dead: n(\d+)", log.read_text())
    if not deaths:
        sys.exit("no member was declared dead, so the members have not formed a group")
    accusers = [int(accuser) for accuser, accused in deaths if int(accused) > SLOW_MEMBERS]
    healthy = sum(accuser > SLOW_MEMBERS for accuser in accusers)
    return {"slow": len(accusers) - healthy, "healthy": healthy}


def agree(first, second):
    low, high = sorted([first, second])
    return high <= max(SMALL_COUNT, low * FACTOR)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("faultline", help="the executable")
    parser.add_argument("--members", type=int, default=128, help="the size of the group (default: 128)")
    options = parser.parse_args()
    print("| case | raised by | mesh | memberlist | |\n|---|---|--:|--:|---|")
    agreements = set()
    for name, (local_health, suspicion_factor, keeps_probing) in CASES.items():
        scenario = YAML(typ="safe").load(ROOT / "scenarios/papers/lifeguard.yaml")
        scenario["cluster"]["nodes"] = options.members
        scenario["cluster"]["mesh"] |= {"local_health": local_health, "max_suspicion_factor": suspicion_factor}
        if keeps_probing:
            _, inbound, outbound = scenario["faults"]
            outbound["one_of"][0]["hold"] = True
            scenario["faults"] = [inbound, outbound]
        counts = []
        for measure in of_mesh, of_memberlist:
            with tempfile.TemporaryDirectory() as directory:
                os.chmod(directory, 0o755)
                counts.append(measure(options.faultline, scenario, pathlib.Path(directory)))
        for accusers in "slow", "healthy":
            mesh, memberlist = (count[accusers] for count in counts)
            verdict = "**differ**"
            if agree(mesh, memberlist):
                verdict = "agree"
                agreements.add((name, accusers))
            print(f"| {name} | {accusers} | {mesh:,} | {memberlist:,} | {verdict} |", flush=True)
    sys.exit(not agreements.issuperset(GATES))


if __name__ == "__main__":
    main()
