#!/usr/bin/env python3
"""Measures the CPU time of one run of each real server, for results/performance.md.

Each row is a sweep of one scenario with written faults, on one worker. Times are the CPU time of all processes,
from `perf stat`, and medians of three sweeps. `scripts/scenarios.py install` installs the servers.
"""

import argparse
import pathlib
import statistics
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
ROUNDS = 3
CRASHES = "faults=[{every: 500ms, between: [250ms, 4s], one_of: [{crash: n1, for: 100ms}]}]"
ETCD_FAULTS = "faults=[{at: 4s, for: 3s, partition: {isolate: n1}}, {at: 9s, for: 2s, pause: n2}]"
ZOOKEEPER_FAULTS = "faults=[{at: 1s, for: 200ms, crash: n1}, {at: 3s, for: 200ms, power: n1}]"
# Maps each row to its scenario, the number of seeds and the settings.
ROWS = {
    "a tiny C server": ("scenarios/servers/crashes/general.yaml", 8, ["cluster.server.environment.TWIN=twin"]),
    "a Python service, with restarts": ("scenarios/servers/notes/notes.yaml", 4, [CRASHES]),
    "Redis with Sentinel": ("scenarios/servers/redis-crash.yaml", 2, []),
    "etcd": ("Benchmarks/scoreboards/hunts/etcd.yaml", 4, ["sweep={}", ETCD_FAULTS]),
    "ZooKeeper": ("Benchmarks/scoreboards/hunts/zookeeper.yaml", 1, ["sweep={}", ZOOKEEPER_FAULTS]),
}


def cpu_seconds_per_run(faultline, scenario, seeds, settings):
    """Measures a sweep that must pass. `wait4` would miss some of the traced processes."""
    with tempfile.TemporaryDirectory() as directory:
        counts = pathlib.Path(directory, "counts")
        command = [faultline, "sweep", str(ROOT / scenario), f"--seeds=1..{seeds}", "--jobs=1"]
        command += [f"--out={directory}/out", *(f"--set={setting}" for setting in settings)]
        perf = ["perf", "stat", "-x,", "-e", "task-clock", "-o", counts]
        done = subprocess.run(perf + command, capture_output=True, text=True)
        if done.returncode != 0:
            sys.exit(f"{' '.join(command)} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
        line = next(line for line in counts.read_text().splitlines() if "task-clock" in line)
    milliseconds = float(line.split(",")[0])
    return milliseconds / 1000 / seeds


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("faultline", help="the executable")
    options = parser.parse_args()
    subprocess.run(["sh", ROOT / "scenarios/servers/crashes/build.sh"], check=True)
    print("| server | CPU s |\n|---|--:|")
    for name, row in ROWS.items():
        seconds = statistics.median(cpu_seconds_per_run(options.faultline, *row) for _ in range(ROUNDS))
        print(f"| {name} | {seconds:.2f} |", flush=True)


if __name__ == "__main__":
    main()
