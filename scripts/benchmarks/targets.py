#!/usr/bin/env python3
"""Prints a table of speed ratios. results/performance.md quotes those to canonical/raft and the bare log.

Figures are ratios to a baseline that is measured in the same run: the test fixture of canonical/raft, the bare log,
or an older commit of this repository. That commit and HEAD are cloned into DIRECTORY, and are built and run
concurrently, so that background load affects both equally. Results are cached in DIRECTORY, and a second invocation
measures only what is missing.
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

# Maps each row to its group, its description and its target.
ROWS = {
    "simulation/idle": ("simulation", "idle: speedup over the fixture", "at least", 4),
    "commits/one-in-flight": ("simulation", "one command in flight: speedup over the fixture", "at least", 2),
    "commits/64-in-flight": ("simulation", "64 in flight: speedup over the fixture", "at least", 20),
    "hunt": ("scenarios", f"the Raft hunts: speedup over {OLD}", "at least", 2),
    "mesh/event-10000": (
        "simulation",
        "cost per event in a healing mesh: 10,000 nodes relative to 100",
        "at most",
        2,
    ),
    "mesh": ("scenarios", f"a healing mesh of 1,000 nodes: speedup over {OLD}", "at least", 2),
    "crdt": ("scenarios", f"the CRDT scenarios: speedup over {OLD}", "at least", 2.5),
    "scenarios/grid": ("simulation", "CPU seconds for reading 900 faults at 1,000 points", "at most", 1),
    "build": ("build", f"the first release build: speedup over {OLD}", "at least", 2),
    "tests": ("build", f"`./faultline test` after that: speedup over {OLD}", "at least", 2),
    "shared client": (
        "live",
        "a live cluster with a shared client, in % of the raw log's throughput",
        "at least",
        35,
    ),
    "bare cluster": ("live", "upper bound for that cluster (system calls only)", None, None),
    "elections": ("live", "elections while a live cluster takes and sends a snapshot of 1 GiB", "at most", 0),
    "p99": ("live", "p99 latency during that snapshot, relative to no snapshot", "at most", 2),
}
PARTS = ["build", "simulation", "scenarios", "live"]


def output(*command, directory):
    return subprocess.run(command, cwd=directory, check=True, stdout=subprocess.PIPE, text=True).stdout


def cpu_seconds(command, directory):
    """Returns the CPU time of a command and its children. Appends the output to DIRECTORY.log."""
    with open(f"{directory}.log", "a") as log:
        process = subprocess.Popen(command, cwd=directory, stdout=log, stderr=log)
    _, status, usage = os.wait4(process.pid, 0)
    # Tests of the old commit may fail with newer servers, but their CPU time is still valid.
    if status != 0 and not (directory.name == "old" and "test" in command):
        sys.exit(f"{' '.join(command)} failed; its output is in {directory}.log")
    return usage.ru_utime + usage.ru_stime


def in_release(name, command):
    """Makes a launcher's command use the release build, which is the only build of the old commit."""
    return [*command, "--release"] if name == "new" and command[0] == "./faultline" else command


def against_old(out, *command):
    """Returns the speedup of a command at HEAD over the old commit."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        old, new = pool.map(lambda name: cpu_seconds(in_release(name, command), out / name), ["old", "new"])
    print(f"{' '.join(command)}: {old:.1f} CPU s at {OLD}, and {new:.1f} now", file=sys.stderr)
    return old / new


def clone(out):
    for name, commit in [("old", OLD), ("new", "HEAD")]:
        if not (out / name).exists():
            output("git", "clone", "--quiet", "--no-checkout", ROOT, name, directory=out)
            output("git", "checkout", "--quiet", "--detach", commit, directory=out / name)
    # Commits that change only documentation do not invalidate the cached results.
    measured = [
        f"HEAD:{path}" for path in ["Package.swift", "Sources", "Tests", "scenarios", "scripts/lab", "faultline"]
    ]
    if output("git", "rev-parse", *measured, directory=out / "new") != output(
        "git", "rev-parse", *measured, directory=ROOT
    ):
        sys.exit(f"{out} contains results for different sources; expected a new directory")


def build(out):
    for name in ["old", "new"]:
        shutil.rmtree(out / name / ".build", ignore_errors=True)
    return {"build": against_old(out, "./faultline", "--version"), "tests": against_old(out, "./faultline", "test")}


def simulation(out):
    def bench(row):
        # One run of the large mesh takes almost a minute. Short benchmarks are repeated to reduce noise.
        runs = 1 if row.startswith("mesh") else 9
        return json.loads(
            output(
                "./faultline",
                "lab",
                "--release",
                "bench",
                "--format=json",
                f"--runs={runs}",
                f"--only={row}",
                directory=out / "new",
            )
        )

    found = {row: bench(row) for row, (part, *_) in ROWS.items() if part == "simulation"}
    if found["simulation/idle"]["ratio"] is None:
        sys.exit("the fixture could not be built; expected Debian's libraft-dev")
    figures = {name: row["ratio"] for name, row in found.items()}
    return figures | {
        "mesh/event-10000": 1 / figures["mesh/event-10000"],
        "scenarios/grid": found["scenarios/grid"]["value"],
    }


def scenarios(out):
    (out / "mesh.yaml").write_text(MESH)
    for name in ["old", "new"]:
        output(*in_release(name, ["./faultline", "--version"]), directory=out / name)
        shutil.copytree(out / "old/scenarios", out / name / ".build/inputs", dirs_exist_ok=True)
    # Both builds run the scenarios of the old commit, which has other names for two keys.
    for path in out.glob("new/.build/inputs/hunt/*.yaml"):
        path.write_text(path.read_text().replace("randomise:", "randomize:").replace("piece:", "chunk_size:"))
    core = str(max(os.sched_getaffinity(0)))
    run = [
        "taskset",
        "-c",
        core,
        ".build/release/faultline",
        "run",
        "--quiet",
        "--jobs=1",
        "--artifacts=none",
        "--no-trace",
        "--no-metrics",
    ]
    figures = {name: against_old(out, *run, f".build/inputs/{name}", "--seeds=1..8") for name in ["hunt", "crdt"]}
    return figures | {"mesh": against_old(out, *run, "../mesh.yaml")}


def live(out):
    def table(*options):
        lines = output(
            "./faultline", "live", "--release", "bench", "--data", out, *options, directory=out / "new"
        ).splitlines()
        return [re.split(r"\s*\|\s*", line)[1:-1] for line in lines[2:]]

    _, shared = table("--only", "gRPC, one shared client", "--duration", "3s")
    phases = table("--snapshot", "1024", "--rounds", "1")
    output(
        "clang", "-O2", "-pthread", ROOT / "scripts/benchmarks/bare_cluster.c", "-o", "bare_cluster", directory=out
    )
    return {
        "shared client": float(shared[2].split()[0]),
        "bare cluster": float(output("./bare_cluster", directory=out)),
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
    parser.add_argument("directory", type=pathlib.Path, metavar="DIRECTORY")
    parser.add_argument("--only", action="append", choices=PARTS, help="measure this part; may be repeated")
    parser.add_argument("--times", type=int, default=3, help="the number of measurements of each row (default: 3)")
    options = parser.parse_args()
    out = options.directory.resolve()
    out.mkdir(parents=True, exist_ok=True)
    clone(out)
    cache = out / "figures.json"
    figures = json.loads(cache.read_text()) if cache.exists() else {}
    for measure in [build, simulation, scenarios, live]:
        if measure.__name__ not in (options.only or PARTS):
            continue
        first = next(row for row, (part, *_) in ROWS.items() if part == measure.__name__)
        for number in range(len(figures.get(first, [])), options.times):
            print(f"{measure.__name__}: measurement {number + 1} of {options.times}", file=sys.stderr)
            for row, figure in measure(out).items():
                figures.setdefault(row, []).append(figure)
            cache.write_text(json.dumps(figures))
    print_table(figures)


if __name__ == "__main__":
    try:
        main()
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"error: {error}")
    except KeyboardInterrupt:
        sys.exit("interrupted; run the same command again to resume")
