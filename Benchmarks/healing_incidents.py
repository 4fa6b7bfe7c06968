#!/usr/bin/env python3
"""Measures the public incidents in results/healing.md.

Each scenario's sweep has three points: no loop, a naive loop, and the default loop. Exits with 1 unless the
default loop passes on every seed, and the naive loop violates an expectation on at least 80 % of them.

With --hunt, it hunts each naive loop for harm instead, without the written faults and expectations.
"""

import argparse
import contextlib
import io
import pathlib
import sqlite3
import statistics
import subprocess
import sys
import tempfile

from ruamel.yaml import YAML

INCIDENTS = pathlib.Path(__file__).resolve().parents[1] / "Benchmarks/scoreboards/incidents"
LOOPS = ("none", "naive", "default")
# The heading, measure, statistic, divisor and unit of each column.
COLUMNS = (
    ("Availability", "availability", "mean", 1, "%"),
    ("Outage with a majority", "majority_unavailability", "mean", 1e9, "s"),
    ("Without redundancy", "time_without_redundancy", "mean", 1e9, "s"),
    ("Median latency", "client_latency", "p50", 1e6, "ms"),
)
# A naive policy that crashes violates `safety`, which must not count as a reproduced mistake.
# Whether a mistake causes an outage depends on the timing.
MAX_HARMLESS_SHARE = 0.2
# A regression limit for --hunt. results/healing.md says why the others are not caught.
MIN_CAUGHT = 7
ALWAYS_REQUIRED = {"safety", "linearizable"}


@contextlib.contextmanager
def sweep(program, scenario, seeds):
    """Runs the scenario's sweep, and yields its database."""
    with tempfile.TemporaryDirectory() as out:
        command = [program, "sweep", scenario, "--seeds", f"1..{seeds}", "--out", out, "--no-report"]
        done = subprocess.run(command, capture_output=True, text=True)
        results = pathlib.Path(out, "results.sqlite")
        if done.returncode not in (0, 1, 2) or not results.exists():
            sys.exit(f"the sweep of {scenario} failed (exit code {done.returncode}):\n{done.stdout}{done.stderr}")
        with contextlib.closing(sqlite3.connect(results)) as database:
            yield database


def problems(database, seeds):
    runs = database.execute("SELECT id, point, seed, verdict, sentence FROM runs ORDER BY point, seed").fetchall()
    if len(runs) != len(LOOPS) * seeds:
        yield f"found {len(runs)} runs; expected {len(LOOPS) * seeds}"
        return
    harmless = []
    for run, point, seed, verdict, sentence in runs:
        query = "SELECT name FROM expectations WHERE run = ? AND verdict = 'violated'"
        violated = {name for (name,) in database.execute(query, [run])}
        if violated & ALWAYS_REQUIRED or LOOPS[point] == "default" and verdict != "pass":
            yield f"seed {seed}, loop '{LOOPS[point]}': {sentence}"
        elif LOOPS[point] == "naive" and not violated:
            harmless.append(seed)
    if len(harmless) > seeds * MAX_HARMLESS_SHARE:
        yield f"the naive loop violates no expectation with the seeds {harmless}"


def cells(database, point):
    query = "SELECT sum(verdict = 'pass'), count(*) FROM runs WHERE point = ?"
    yield "{}/{}".format(*database.execute(query, [point]).fetchone())
    for _, measure, statistic, divisor, unit in COLUMNS:
        query = f"SELECT {statistic} FROM measures JOIN runs ON id = run WHERE point = ? AND name = ?"
        values = [value for (value,) in database.execute(query, [point, measure]) if value is not None]
        yield f"{statistics.mean(values) / divisor:.1f} {unit}" if values else "–"


def print_row(*cells):
    print("| " + " | ".join(cells) + " |", flush=True)


def first_harm(program, scenario, runs):
    """Returns the first run of a hunt in which the naive loop does harm, or None."""
    yaml, settings = YAML(typ="safe"), io.StringIO()
    yaml.default_flow_style, yaml.width = True, sys.maxsize
    yaml.dump(yaml.load(scenario)["sweep"]["vary"]["cluster.raft.healing"][LOOPS.index("naive")], settings)
    with tempfile.TemporaryDirectory() as out:
        command = [program, "hunt", scenario.name, "--runs", str(runs), "--out", out, "--no-report", "--fail-fast"]
        command += [
            "--set=expect=[no_harm]",
            f"--set=sweep={{vary: {{cluster.raft.healing: [{settings.getvalue().strip()}]}}}}",
        ]
        done = subprocess.run(command, capture_output=True, text=True, cwd=scenario.parent)
        if done.returncode != 0 and "no-harm" not in done.stdout:
            sys.exit(f"the hunt of {scenario} failed (exit code {done.returncode}):\n{done.stdout}{done.stderr}")
        with contextlib.closing(sqlite3.connect(pathlib.Path(out, "results.sqlite"))) as database:
            return database.execute("SELECT min(seed) FROM runs WHERE fingerprint LIKE 'no-harm%'").fetchone()[0]


def hunt(program, scenarios, runs):
    print_row("Scenario", "First run with harm by the naive loop")
    print("|---|---:|")
    caught = 0
    for scenario in scenarios:
        run = first_harm(program, scenario, runs)
        print_row(f"`{scenario.stem}`", str(run or "not found"))
        caught += run is not None
    print(f"\n{caught} of {len(scenarios)} naive loops were caught within {runs} runs.")
    sys.exit(caught < MIN_CAUGHT)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=lambda path: pathlib.Path(path).resolve(), help="the Faultline executable")
    parser.add_argument("scenarios", nargs="*", type=pathlib.Path, default=sorted(INCIDENTS.glob("*.yaml")))
    parser.add_argument("--seeds", type=int, default=20, help="the number of seeds (default: 20)")
    parser.add_argument("--hunt", type=int, metavar="RUNS", help="hunt for harm, with at most this many runs")
    arguments = parser.parse_args()
    if arguments.hunt:
        hunt(arguments.program, arguments.scenarios, arguments.hunt)
    print_row("Scenario", "Loop", "Passed", *(column[0] for column in COLUMNS))
    print("|---|---|" + "---:|" * (len(COLUMNS) + 1))
    found = [] if arguments.scenarios else [f"found no scenarios in {INCIDENTS}"]
    for scenario in arguments.scenarios:
        with sweep(arguments.program, scenario, arguments.seeds) as database:
            for point, loop in enumerate(LOOPS):
                print_row("" if point else f"`{scenario.stem}`", loop, *cells(database, point))
            found += [f"{scenario.stem}: {problem}" for problem in problems(database, arguments.seeds)]
    sys.exit("\n".join(found) or 0)


if __name__ == "__main__":
    main()
