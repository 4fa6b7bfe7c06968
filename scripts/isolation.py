#!/usr/bin/env python3
"""Prints the table in results/isolation.md. Usage: isolation.py FAULTLINE [DATABASE...]

For each database and isolation level, runs seeds until every permitted anomaly has occurred, and shrinks one run
per anomaly. Exits with 1 if an anomaly does not occur within ten CPU seconds or does not shrink to four
transactions, or if the level's consistency model is violated.
"""

import concurrent.futures
import json
import pathlib
import re
import subprocess
import sys
import tempfile
import time

FAULTLINE = sys.argv[1]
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
SECONDS, TRANSACTIONS, SEEDS = 10, 4, 12


def faultline(*arguments):
    return subprocess.run([FAULTLINE, *map(str, arguments)], capture_output=True, text=True).stdout


def row(database, level, model, permitted):
    options = f"cluster.server.client.options={{isolation: {level}, rollback_every: 20}}"
    scenario = [SCENARIOS / f"{database}.yaml", "--set", options, "--set", "workload.rate=300/s"]
    # All nodes of a run share one CPU and never sleep, so wall-clock time is an upper bound on CPU time.
    seconds = 0
    seen = {}
    sizes = {}
    satisfies_model = True
    with tempfile.TemporaryDirectory() as out:
        for seed in range(1, SEEDS + 1):
            if seed > 3 and all(sizes.get(name, 99) <= TRANSACTIONS for name in permitted):
                break
            start = time.monotonic()
            faultline("run", *scenario, "--seed", seed, "--out", f"{out}/{seed}", "--no-report", "--no-gzip")
            seconds += time.monotonic() - start
            history = next(pathlib.Path(out).glob(f"{seed}/*/*/history.jsonl"))
            lines = faultline(
                "check", history, "--format", "json", "--guarantee", f"{model},serializable"
            ).splitlines()
            own, strongest = map(json.loads, lines)
            satisfies_model &= own["verdict"] == "held"
            for name in (proof["name"] for proof in strongest["anomalies"]):
                seen.setdefault(name, seconds)
                if name not in permitted or sizes.get(name, 99) <= TRANSACTIONS:
                    continue
                small = pathlib.Path(out, "small.yaml")
                expect = f"expect=[{{without: {name}}}]"
                faultline(
                    "shrink",
                    *scenario,
                    "--seed",
                    seed,
                    "--set",
                    expect,
                    "--jobs",
                    1,
                    "--for",
                    "10s",
                    "--out",
                    small,
                )
                if only := re.search(r"only: \[(.*?)\]", small.read_text(), re.DOTALL):
                    sizes[name] = min(sizes.get(name, 9999), len(only[1].split(",")))
    cells = [
        f"{seen[name]:.1f} s, {sizes.get(name, '?')}" if name in seen else "**missed**" if name in permitted else ""
        for name in COLUMNS
    ]
    is_expected = satisfies_model and all(
        seen.get(name, 99) <= SECONDS and sizes.get(name, 99) <= TRANSACTIONS
        if name in permitted
        else name not in seen
        for name in COLUMNS
    )
    return is_expected, "| " + " | ".join(
        [database, level, model if satisfies_model else f"**not** {model}"] + cells
    ) + " |"


print(
    "| "
    + " | ".join(["database", "level", "model satisfied"] + COLUMNS)
    + " |\n"
    + "|---" * (3 + len(COLUMNS))
    + "|",
    flush=True,
)
status = 0
with concurrent.futures.ThreadPoolExecutor(2) as pool:
    for is_expected, line in pool.map(
        lambda each: row(*each), [each for each in LEVELS if each[0] in sys.argv[2:] or not sys.argv[2:]]
    ):
        print(line, flush=True)
        status |= not is_expected
sys.exit(status)
