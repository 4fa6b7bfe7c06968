#!/usr/bin/env python3
"""Runs the Lifeguard experiment with the mesh and with Debian's hashicorp/memberlist, and compares their results.

A false positive is a member declaring a healthy member dead. Exits with 1 if the two implementations disagree
for plain SWIM. They are known to differ in the other cases; see docs/internals/testing.md.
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
# The implementations agree if their totals differ by at most this factor, or by at most this count.
FACTOR, SMALL_COUNT = 3, 10
# Their shares of false positives at healthy members must also differ by at most this much.
SHARE_TOLERANCE = 0.15


def run(faultline, scenario, directory):
    """Runs a scenario, and returns its summary."""
    YAML(typ="safe").dump(scenario, directory / "run.yaml")
    command = [faultline, "run", directory / "run.yaml", "--format=json", "--no-gzip", f"--out={directory / 'out'}"]
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(done.stderr)
    return json.loads(done.stdout)


def of_mesh(faultline, scenario, directory):
    """Returns the number of false positives, and how many of them healthy members raised."""
    measures = run(faultline, scenario, directory)["measures"]
    return [int(measures[name]["max"]) for name in ["false_deaths_of_healthy", "false_deaths_at_healthy"]]


def of_memberlist(faultline, scenario, directory):
    """Returns the same two numbers, from the output of the hosted members."""
    build = [
        "go",
        "build",
        "-trimpath",
        "-o",
        directory / "member",
        ROOT / "scripts/scoreboards/memberlist/main.go",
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
    return len(accusers), sum(accuser > SLOW_MEMBERS for accuser in accusers)


def agree(first, second):
    low, high = sorted([first[0], second[0]])
    if high <= SMALL_COUNT:
        return True
    return high <= low * FACTOR and abs(first[1] / first[0] - second[1] / second[0]) <= SHARE_TOLERANCE


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("faultline", help="the executable")
    parser.add_argument("--members", type=int, default=128, help="the size of the group (default: 128)")
    options = parser.parse_args()
    print("| case | mesh | at healthy members | memberlist | at healthy members | |\n|---|--:|--:|--:|--:|---|")
    verdicts = []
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
        is_same = agree(*counts)
        if name.startswith("SWIM"):
            verdicts.append(is_same)
        cells = " | ".join(f"{count:,}" for pair in counts for count in pair)
        print(f"| {name} | {cells} | {'agree' if is_same else '**differ**'} |", flush=True)
    sys.exit(not all(verdicts))


if __name__ == "__main__":
    main()
