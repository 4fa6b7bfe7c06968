#!/usr/bin/env python3
"""Measures the CPU time of real servers for results/performance.md, and compares it with two older commits.

Each row is a sweep of one scenario with written faults, on one worker. The executables take turns, and each
runs the scenario files of its own commit. Times are the CPU time of all processes, from `perf stat`.
"""

import argparse
import concurrent.futures
import json
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
OLD = "85676687"
# The last commit whose HTTP, Redis and etcd clients were processes.
PREVIOUS = "7a4aa283"
CRASHES = "faults=[{every: 500ms, between: [250ms, 4s], one_of: [{crash: n1, for: 100ms}]}]"
ETCD_FAULTS = "faults=[{at: 4s, for: 3s, partition: {isolate: n1}}, {at: 9s, for: 2s, pause: n2}]"
ZOOKEEPER_FAULTS = "faults=[{at: 1s, for: 200ms, crash: n1}, {at: 3s, for: 200ms, power: n1}]"
# Maps each row to its description, the wanted speedup, the scenario, the number of seeds and the settings.
SPEEDUPS = {
    "python": ("the tutorial's Python service, with restarts", 6, "notes/notes.yaml", 4, [CRASHES]),
    "sentinel": ("Redis with Sentinel", 3, "redis-crash.yaml", 2, []),
    "c": ("a tiny C server", 2, "crashes/general.yaml", 8, ["cluster.server.environment.TWIN=twin"]),
    "etcd": ("etcd", 1.5, "hunts/etcd.yaml", 4, ["sweep={}", ETCD_FAULTS]),
    "zookeeper": ("ZooKeeper", 1.5, "hunts/zookeeper.yaml", 1, ["sweep={}", ZOOKEEPER_FAULTS]),
}
FOUND_BUG = re.compile(r"\| (\S+) \| (?:(\d+)|under 1) s \(1 of 1\)")
# The bugs that the previous commit finds, by scoreboard. Of the 25 such planted defects, this is every fourth.
BUGS = {
    "known": """etcd-18089 etcd-11456 etcd-2877 etcd-14370 redis-10737 redis-10924 redis-14058 redis-3730 redis-lock
        redis-sentinel nats-7564 zookeeper-2332 zookeeper-2003 zookeeper-snapshot mariadb-lost-update
        mariadb-repeated-read galera-stale-read mongodb-rollback sqlite-journal""",
    "unseen": "pysyncobj-167 pysyncobj-201 raftos-25 raftos-26 raftos-30 redis-12761",
    "planted": """D06-stale-leader-obeyed D13-commit-assigned figure-8 D29-snapshot-sets-term
        D34-old-snapshot-installed D45-wall-clock-lease""",
}
WORKER_RUNS = 100
MEMORY_RUNS = 1000
ROWS = [*SPEEDUPS, "restarts", "findings", "workers", "memory"]
MANY_RESTARTS = {
    "faultline": 1,
    "name": "many-restarts",
    "duration": "5s",
    "cluster": {
        "nodes": 1,
        "program": "server",
        "server": {"command": ["python3", "-I", "-c", "import asyncio, http.server, json, time; time.sleep(100)"]},
    },
    "faults": [{"every": "200ms", "between": ["100ms", "4200ms"], "one_of": [{"crash": "n1", "for": "10ms"}]}],
    "expect": ["safety"],
}


def cpu_seconds(command, directory):
    """Returns the CPU time of a command that must pass. `wait4` would miss some of the traced processes."""
    counts = directory / "counts"
    done = subprocess.run(
        ["perf", "stat", "-x,", "-e", "task-clock", "-o", counts, *command],
        cwd=directory,
        capture_output=True,
        text=True,
    )
    if done.returncode != 0:
        sys.exit(f"{' '.join(map(str, command))} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return (
        next(float(line.split(",")[0]) for line in counts.read_text().splitlines() if "task-clock" in line) / 1000
    )


def export_scenarios(commit, directory):
    """Unpacks a commit, and returns the directory of its server scenarios."""
    directory.mkdir(mode=0o755)
    archive = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=archive, cwd=directory, check=True)
    servers, scoreboards = directory / "scenarios/servers", directory / "scripts/scoreboards"
    # The older commits have the scoreboards among the servers, and the same paths must work in all of them.
    if commit == "HEAD":
        for name in "hunts", "protocol":
            (servers / name).symlink_to(scoreboards / name)
    for script in servers.glob("*/build.sh"):
        if script.parent.name in ("crashes", "protocol"):
            subprocess.run(["sh", script], check=True)
    return servers


def sweep(program, directory, row):
    """Returns the CPU time of one run."""
    _, _, path, seeds, settings = SPEEDUPS[row]
    shutil.rmtree(directory / "out", ignore_errors=True)
    command = [program, "sweep", path, f"--seeds=1..{seeds}", "--jobs=1", "--out=out"]
    return cpu_seconds(command + [f"--set={setting}" for setting in settings], directory) / seeds


def restarts(program, directory):
    """Returns the CPU times of a Python server with 17 restarts, and without any."""
    (directory / "many-restarts.yaml").write_text(json.dumps(MANY_RESTARTS))
    command = [program, "run", "many-restarts.yaml", "--artifacts=none"]
    return cpu_seconds(command, directory), cpu_seconds(command + ["--set=faults=[]"], directory)


def finding_times(program, directory, board):
    """Returns the CPU seconds until one hunt finds each bug of a board, keyed by name. Missed bugs are left out."""
    command = [sys.executable, directory / "../../scripts/scoreboard.py", program, "hunts", *BUGS[board].split()]
    command += [f"--board={board}", "--hunts=1", "--modes=guided", "--no-controls", "--seconds=600", "--jobs=1"]
    table = subprocess.check_output([*command, f"--out={directory / board}"], text=True)
    print(f"{program}:\n{table}", file=sys.stderr)
    return {bug: max(1, int(seconds or 0)) for bug, seconds in FOUND_BUG.findall(table)}


def print_findings(board, before, now, *target):
    common = sorted(before.keys() & now.keys())
    means = [statistics.geometric_mean(times[bug] for bug in common) for times in (before, now)]
    lost = ", ".join(sorted(before.keys() - now.keys())) or "none"
    print_row(
        f"time to find {len(common)} {board} bugs (lost: {lost}): {PREVIOUS} / now", [means], "CPU s", *target
    )


def findings(*builds):
    """Prints the rows that compare two builds. The builds hunt simultaneously, so that they share the host's load."""
    totals = [{}, {}]
    with concurrent.futures.ThreadPoolExecutor(len(builds)) as pool:
        for board in BUGS:
            times = list(pool.map(finding_times, *zip(*builds), [board] * len(builds)))
            print_findings(board, *times)
            totals = [total | found for total, found in zip(totals, times)]
    print_findings("scoreboard", *totals, "at least", 2)


def wait_for_hunt(process, directory, runs):
    process.wait()
    made = sum(json.loads((directory / "out/report.json").read_text())["scenarios"][0]["runs"].values())
    if made != runs:
        sys.exit(f"the hunt in {directory} made {made} runs; expected {runs}")


def hunt(program, directory, runs, jobs):
    """Starts a hunt with short runs, and returns the process."""
    shutil.rmtree(directory / "out", ignore_errors=True)
    command = [program, "hunt", "hunts/redis.yaml", "--set=sweep={}", "--set=duration=2s", "--no-report", "--quiet"]
    command += [f"--runs={runs}", f"--jobs={jobs}", "--out=out"]
    return subprocess.Popen(command, cwd=directory, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def workers(program, directory):
    """Returns the wall times of a hunt with one worker and with two."""
    times = []
    for jobs in 1, 2:
        start = time.monotonic()
        wait_for_hunt(hunt(program, directory, WORKER_RUNS, jobs), directory, WORKER_RUNS)
        times.append(time.monotonic() - start)
    return times


def memory(program, directory):
    """Returns the resident MiB of a hunt and its worker, as medians over the second and the last fifth of its time."""
    process = hunt(program, directory, MEMORY_RUNS, 1)
    samples = []
    while process.poll() is None:
        sizes = subprocess.run(
            ["ps", "-o", "rss=", "--pid", str(process.pid), "--ppid", str(process.pid)], capture_output=True
        )
        samples.append(sum(map(int, sizes.stdout.split())) / 1024)
        time.sleep(1)
    wait_for_hunt(process, directory, MEMORY_RUNS)
    fifth = len(samples) // 5
    return statistics.median(samples[fifth : 2 * fifth]), statistics.median(samples[-fifth:])


def print_row(work, pairs, unit, relation=None, bound=None):
    """Prints the medians of two quantities, and the ratios of the first to the second."""
    ratios = sorted(first / second for first, second in pairs)
    first, second = (statistics.median(values) for values in zip(*pairs))
    target = "none"
    if relation:
        middle = statistics.median(ratios)
        is_met = middle >= bound if relation == "at least" else middle <= bound
        target = f"{relation} {bound}: {'met' if is_met else '**missed**'}"
    cells = [work, f"{first:.3g} / {second:.3g} {unit}", ", ".join(f"{ratio:.2f}" for ratio in ratios), target]
    print(f"| {' | '.join(cells)} |", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", type=pathlib.Path, help=f"the release executable of commit {OLD}")
    parser.add_argument("previous", type=pathlib.Path, help=f"the release executable of commit {PREVIOUS}")
    parser.add_argument("new", type=pathlib.Path, help="the release executable of HEAD")
    parser.add_argument("--only", action="append", choices=ROWS, help="measure this row; may be repeated")
    parser.add_argument("--times", type=int, default=3, help="the number of measurements of each row (default: 3)")
    options = parser.parse_args()
    old, previous, new = options.old.resolve(), options.previous.resolve(), options.new.resolve()
    rows = options.only or ROWS

    def repeated(measure):
        return [measure() for _ in range(options.times)]

    with tempfile.TemporaryDirectory() as scratch:
        old_files = export_scenarios(OLD, pathlib.Path(scratch) / "old")
        files = export_scenarios("HEAD", pathlib.Path(scratch) / "new")
        previous_files = export_scenarios(PREVIOUS, pathlib.Path(scratch) / "previous")
        builds = [(old, old_files), (previous, previous_files), (new, files)]
        print("| work | medians | ratios | target |\n|---|---|---|---|")
        for row, (work, wanted, *_) in SPEEDUPS.items():
            if row not in rows:
                continue
            times = [[sweep(*build, row) for build in builds] for _ in range(options.times)]
            print_row(
                f"{work}: {OLD} / now", [(first, now) for first, _, now in times], "CPU s", "at least", wanted
            )
            print_row(f"… {PREVIOUS} / now", [(before, now) for _, before, now in times], "CPU s")
        if "restarts" in rows:
            print_row("17 restarts of Python / none", repeated(lambda: restarts(new, files)), "CPU s", "at most", 3)
        if "findings" in rows:
            findings(*builds[1:])
        if "workers" in rows:
            print_row("one worker / two workers", repeated(lambda: workers(new, files)), "s", "at least", 1.8)
        if "memory" in rows:
            early, late = memory(new, files)
            print_row(f"memory late / early in {MEMORY_RUNS:,} runs", [(late, early)], "MiB", "at most", 1.1)


if __name__ == "__main__":
    main()
