#!/usr/bin/env python3
"""Finds the thresholds with which the default policy has the highest utility on the cluster training set.

Changes one threshold at a time, and keeps a change only if it gains more than noise would.
"""

import argparse
import json
import statistics
import subprocess
import tempfile

# The first value of each sensor is its default.
CANDIDATES = {
    "silence": ["15s", "4s", "2s", "1s"],
    "restarts": ["3", "1"],
    "sync_time": ["100ms", "30ms"],
    "lag": ["15s", "3s"],
    "foreign_cpu": ["0.8", "0.5"],
    "slowness": ["2", "1.5"],
    "unserved": ["3s", "1s"],
}
MIN_GAIN = 0.02


def utility(program, scenarios, thresholds):
    text = "{" + ", ".join(f"{name}: {value}" for name, value in thresholds.items()) + "}"
    command = [program, "run", scenarios, "--artifacts", "none", "--format", "json", "--quiet"]
    done = subprocess.run(
        [*command, f"--set=cluster.raft.healing.thresholds={text}"], capture_output=True, text=True
    )
    mean = statistics.mean(json.loads(line)["measures"]["utility"]["mean"] for line in done.stdout.splitlines())
    print(f"{mean:.2f} % {text}", flush=True)
    return mean


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", help="the Faultline executable")
    parser.add_argument("--seeds", default="1..4", metavar="A..B")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as out:
        generate = ["score", "--system", "cluster", "--seeds", arguments.seeds, "--generate", "--out", out]
        subprocess.run([arguments.program, *generate], check=True)
        best = {name: values[0] for name, values in CANDIDATES.items()}
        highest = utility(arguments.program, f"{out}/scenarios", best)
        for name, values in CANDIDATES.items():
            for value in values[1:]:
                found = utility(arguments.program, f"{out}/scenarios", best | {name: value})
                if found > highest + MIN_GAIN:
                    best, highest = best | {name: value}, found
    print(f"best: {highest:.2f} % {best}")


if __name__ == "__main__":
    main()
