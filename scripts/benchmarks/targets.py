#!/usr/bin/env python3
"""Prints the table of targets in results/benchmarks.md. Each figure is a ratio to a peer that is measured in the same run.

The peers are the fixture of canonical/raft, the bare log, and this repository at an older commit. FOLDER gets a clone of that
commit and one of HEAD. Both are built and run at the same time, so that other work on the machine slows them equally.
Figures are kept in FOLDER: a second call measures only what is missing.
"""

import argparse
import concurrent.futures
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
OLD = "c842fb8"
MESH = """\
faultline: 1
name: healing
duration: 30s
cluster:
  nodes: 1000
  program: mesh
  mesh: {topology: {random: {degree: 8}}, hello: 1s, requests: 1000/s, work: {exponential: {mean: 5ms}}, healing: {interval: 3s}}
network: {transport: datagram, latency: {uniform: [1ms, 5ms]}}
expect: [safety, {measure: operations_ok, at_least: 25000}]
"""

# For each row: its part, its description, and the least or the greatest figure that meets its target.
ROWS = {
    "simulation/idle": ("simulation", "idle, times the fixture", "at least", 4),
    "commits/one-in-flight": ("simulation", "one command in flight, times the fixture", "at least", 2),
    "commits/64-in-flight": ("simulation", "64 in flight, times the fixture", "at least", 20),
    "hunt": ("scenarios", f"`scenarios/hunt`, times {OLD}", "at least", 2),
    "mesh/event-10000": ("simulation", "the cost of an event in a healing mesh of 10,000 nodes, times that in one of 100", "at most", 2),
    "mesh": ("scenarios", f"a healing mesh of 1,000 nodes, times {OLD}", "at least", 2),
    "crdt": ("scenarios", f"`scenarios/crdt`, times {OLD}", "at least", 2.5),
    "scenarios/grid": ("simulation", "CPU seconds for reading 900 faults at 1,000 points", "at most", 1),
    "build": ("build", f"the first release build, times as fast as {OLD}", "at least", 2),
    "tests": ("build", f"`./faultline test` after that, times as fast as {OLD}", "at least", 2),
    "shared client": ("live", "a live cluster with a shared client, in % of the bare log", "at least", 35),
    "bare cluster": ("live", "its upper bound, the system calls alone", None, None),
    "elections": ("live", "elections while a live cluster takes and sends a snapshot of 1 GiB", "at most", 0),
    "p99": ("live", "the p99 latency meanwhile, times that without a snapshot", "at most", 2),
}
PARTS = ["build", "simulation", "scenarios", "live"]


def output(*command, folder):
    return subprocess.run(command, cwd=folder, check=True, stdout=subprocess.PIPE, text=True).stdout


def cpu_seconds(command, folder):
    """The CPU time of a command and of the children that it has waited for. Its output is in FOLDER.log."""
    with open(f"{folder}.log", "a") as log:
        process = subprocess.Popen(command, cwd=folder, stdout=log, stderr=log)
    _, status, usage = os.wait4(process.pid, 0)
    # A test of the old commit may fail with today's servers. It has taken its time all the same.
    if status != 0 and not (folder.name == "old" and "test" in command):
        sys.exit(f"{' '.join(command)} has failed; its output is in {folder}.log")
    return usage.ru_utime + usage.ru_stime


def against_old(out, *command):
    """How many times as fast a command is in the clone of HEAD."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        old, new = pool.map(lambda name: cpu_seconds(command, out / name), ["old", "new"])
    print(f"{' '.join(command)}: {old:.1f} CPU s at {OLD}, and {new:.1f} now", file=sys.stderr)
    return old / new


def clone(out):
    for name, commit in [("old", OLD), ("new", "HEAD")]:
        if not (out / name).exists():
            output("git", "clone", "--quiet", "--no-checkout", ROOT, name, folder=out)
            output("git", "checkout", "--quiet", "--detach", commit, folder=out / name)
    # A commit that changes only documents, such as the one with these figures, does not make them stale.
    measured = [f"HEAD:{path}" for path in ["Package.swift", "Sources", "Tests", "scenarios", "faultline"]]
    if output("git", "rev-parse", *measured, folder=out / "new") != output("git", "rev-parse", *measured, folder=ROOT):
        sys.exit(f"{out} has the figures of other sources; expected a new folder")


def build(out):
    for name in ["old", "new"]:
        shutil.rmtree(out / name / ".build", ignore_errors=True)
    return {"build": against_old(out, "./faultline", "--version"), "tests": against_old(out, "./faultline", "test")}


def simulation(out):
    def bench(row):
        # A run of the large mesh takes most of a minute. Short runs are many, because the speed of a shared machine varies.
        runs = 1 if row.startswith("mesh") else 9
        return json.loads(output("./faultline-lab", "bench", "--format=json", f"--runs={runs}", f"--only={row}", folder=out / "new"))

    found = {row: bench(row) for row, (part, *_) in ROWS.items() if part == "simulation"}
    if found["simulation/idle"]["ratio"] is None:
        sys.exit("the fixture could not be built; expected Debian's libraft-dev")
    figures = {name: row["ratio"] for name, row in found.items()}
    return figures | {"mesh/event-10000": 1 / figures["mesh/event-10000"], "scenarios/grid": found["scenarios/grid"]["value"]}


def scenarios(out):
    (out / "mesh.yaml").write_text(MESH)
    for name in ["old", "new"]:
        output("./faultline", "--version", folder=out / name)
    core = str(max(os.sched_getaffinity(0)))
    run = ["taskset", "-c", core, ".build/release/faultline", "run", "--quiet", "--jobs=1", "--artifacts=none", "--no-trace", "--no-metrics"]
    figures = {name: against_old(out, *run, f"../old/scenarios/{name}", "--seeds=1..8") for name in ["hunt", "crdt"]}
    return figures | {"mesh": against_old(out, *run, "../mesh.yaml")}


def live(out):
    def table(*options):
        program = os.environ.get("FAULTLINE_LIVE", "./faultline-live")
        lines = output(program, "bench", "--data", out, *options, folder=out / "new").splitlines()
        return [re.split(r"\s*\|\s*", line)[1:-1] for line in lines[2:]]

    _, shared = table("--only", "gRPC, one shared client", "--duration", "3s")
    phases = table("--snapshot", "1024", "--rounds", "1")
    output("clang", "-O2", "-pthread", ROOT / "scripts/benchmarks/bare_cluster.c", "-o", "bare_cluster", folder=out)
    return {
        "shared client": float(shared[2].split()[0]),
        "bare cluster": float(output("./bare_cluster", folder=out)),
        "elections": sum(int(phase[3]) for phase in phases),
        "p99": max(float(phase[7]) for phase in phases[1:]),
    }


def verdict(values, relation, bound):
    if not values:
        return "not measured"
    is_met = min(values) >= bound if relation == "at least" else max(values) <= bound
    return "met" if is_met else "**missed**"


def print_table(figures):
    print("| work | measurements | target |\n|---|---|---|")
    for row, (_, description, relation, bound) in ROWS.items():
        values = sorted(figures.get(row, []))
        target = f"{relation} {bound}: {verdict(values, relation, bound)}" if relation else "none"
        print(f"| {description} | {', '.join(f'{value:.3g}' for value in values)} | {target} |")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=pathlib.Path, metavar="FOLDER")
    parser.add_argument("--only", action="append", choices=PARTS, help="measure this part; may be repeated")
    parser.add_argument("--times", type=int, default=3, help="the number of measurements of each row (default: 3)")
    options = parser.parse_args()
    out = options.folder.resolve()
    out.mkdir(parents=True, exist_ok=True)
    clone(out)
    kept = out / "figures.json"
    figures = json.loads(kept.read_text()) if kept.exists() else {}
    for measure in [build, simulation, scenarios, live]:
        if measure.__name__ not in (options.only or PARTS):
            continue
        first = next(row for row, (part, *_) in ROWS.items() if part == measure.__name__)
        for number in range(len(figures.get(first, [])), options.times):
            print(f"{measure.__name__}: measurement {number + 1} of {options.times}", file=sys.stderr)
            for row, figure in measure(out).items():
                figures.setdefault(row, []).append(figure)
            kept.write_text(json.dumps(figures))
    print_table(figures)


if __name__ == "__main__":
    try:
        main()
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"error: {error}")
    except KeyboardInterrupt:
        sys.exit("interrupted; the same command goes on with the measurements that are missing")
