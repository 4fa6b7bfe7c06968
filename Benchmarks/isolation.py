#!/usr/bin/env python3
"""Measures the isolation levels in results/detection.md. Usage: isolation.py FAULTLINE [ROW...]

For each database and isolation level, runs seeds until every permitted anomaly has occurred, and shrinks one run
per anomaly. Exits with 1 if an anomaly does not occur within five seeds or does not shrink to four transactions,
or if the level's consistency model is violated. A row is a database, or a database and a level, as in
'postgres serializable'.
"""

import concurrent.futures
import json
import math
import pathlib
import re
import subprocess
import sys
import tempfile
import time

FAULTLINE, ROWS = sys.argv[1], set(sys.argv[2:])
SCENARIOS = pathlib.Path(__file__).resolve().parents[1] / "scenarios/servers/workloads"
WEAK = ["lost-update", "internal", "G-single-item", "G-nonadjacent-item", "G2-item"]
COLUMNS = ["G0", "G1a", "G1b", "G1c"] + WEAK
# The model that each level must satisfy, and the anomalies that it permits (github.com/ept/hermitage).
LEVELS = [
    ("postgres", "read uncommitted", "strong-session-monotonic-atomic-view", WEAK),
    ("postgres", "read committed", "strong-session-monotonic-atomic-view", WEAK),
    ("postgres", "repeatable read", "strong-snapshot-isolation", ["G2-item"]),
    ("postgres", "serializable", "strict-serializable", []),
    ("mariadb", "read uncommitted", "strong-read-uncommitted", ["G1a", "G1b", "G1c"] + WEAK),
    ("mariadb", "read committed", "strong-session-monotonic-atomic-view", WEAK),
    ("mariadb", "repeatable read", "strong-read-committed", WEAK),
    ("mariadb", "serializable", "strict-serializable", []),
]
MIN_SEEDS, SEEDS_TO_FIND, MAX_SEEDS = 3, 5, 12
MAX_TRANSACTIONS = 4
# The time limit of a shrink, as a multiple of the run's time. A fixed limit would fail on a slow machine.
SHRINK_TIME_IN_RUNS = 7


def faultline(*arguments):
    return subprocess.run([FAULTLINE, *map(str, arguments)], capture_output=True, text=True).stdout


def shrunk_size(scenario, anomaly, seconds, out):
    """Returns the number of transactions that are left after shrinking, or infinity if none was removed."""
    small = pathlib.Path(out, "small.yaml")
    expect = f"--set=expect=[{{without: {anomaly}}}]"
    faultline("shrink", *scenario, expect, "--jobs=1", f"--for={math.ceil(seconds)}s", "--out", small)
    only = re.search(r"only: \[(.*?)\]", small.read_text(), re.DOTALL)
    return len(only[1].split(",")) if only else math.inf


def row(database, level, model, permitted):
    """Returns whether the level behaves as expected, and the cells of its row."""
    options = f"cluster.server.client.options={{isolation: {level}, rollback_every: 20}}"
    # All nodes of a run share one CPU and never sleep, so wall-clock time is an upper bound on CPU time.
    total_seconds = 0
    first_seeds, first_seconds = {}, {}
    sizes = dict.fromkeys(permitted, math.inf)
    satisfies_model = True
    with tempfile.TemporaryDirectory() as out:
        for seed in range(1, MAX_SEEDS + 1):
            if seed > MIN_SEEDS and all(size <= MAX_TRANSACTIONS for size in sizes.values()):
                break
            scenario = [
                SCENARIOS / f"{database}.yaml",
                "--set",
                options,
                "--set=workload.rate=300/s",
                "--seed",
                seed,
            ]
            start = time.monotonic()
            faultline("run", *scenario, "--out", f"{out}/{seed}", "--no-report", "--no-gzip")
            seconds = time.monotonic() - start
            total_seconds += seconds
            history = next(pathlib.Path(out).glob(f"{seed}/*/*/history.jsonl"))
            checks = faultline("check", history, "--format=json", f"--guarantee={model},serializable")
            own, strongest = map(json.loads, checks.splitlines())
            satisfies_model &= own["verdict"] == "held"
            for name in (proof["name"] for proof in strongest["anomalies"]):
                first_seeds.setdefault(name, seed)
                first_seconds.setdefault(name, total_seconds)
                if name in permitted and sizes[name] > MAX_TRANSACTIONS:
                    sizes[name] = min(sizes[name], shrunk_size(scenario, name, seconds * SHRINK_TIME_IN_RUNS, out))

    def cell(name):
        if name not in first_seeds:
            return "**missed**" if name in permitted else ""
        if name not in permitted:
            return f"**forbidden**, in seed {first_seeds[name]}"
        if first_seeds[name] > SEEDS_TO_FIND:
            return f"**late**, in seed {first_seeds[name]}"
        size = sizes[name] if sizes[name] <= MAX_TRANSACTIONS else "**not shrunk**"
        return f"{first_seconds[name]:.1f} s, {size}"

    cells = [database, level, model if satisfies_model else f"**not** {model}", *map(cell, COLUMNS)]
    return not any("**" in text for text in cells), cells


def print_row(cells):
    print(f"| {' | '.join(cells)} |", flush=True)


def names(level):
    return {level[0], f"{level[0]} {level[1]}"}


if unknown := ROWS.difference(*map(names, LEVELS)):
    sys.exit(f"error: found {min(unknown)}; expected a database, or a database and a level")
levels = [level for level in LEVELS if not ROWS or names(level) & ROWS]
print_row(["database", "level", "model satisfied", *COLUMNS])
print("|---" * (3 + len(COLUMNS)) + "|", flush=True)
status = 0
with concurrent.futures.ThreadPoolExecutor(2) as pool:
    for is_expected, cells in pool.map(lambda each: row(*each), levels):
        print_row(cells)
        status |= not is_expected
sys.exit(status)
