#!/usr/bin/env python3
"""Fails if hunts no longer find a bug in about as many runs as .ci/runs-until-found.tsv records.

A change to the fuzzer reshuffles every hunt. A bug may therefore take twice its recorded runs plus ten, with any of
three seeds. CONTRIBUTING.md says how to install the programs of each board.
"""

import argparse
import concurrent.futures
import csv
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time
from typing import NamedTuple

import mutants
import scenarios
import scoreboard
import services
from scoreboard import Bug

RECORDED = scenarios.ROOT / ".ci/runs-until-found.tsv"
SEEDS = [1, 2, 3]
POLL_SECONDS = 0.1
VIOLATION_CODE, CRASH_CODE = 1, 70
VERDICT_CODES = [0, VIOLATION_CODE, 2]
INTERRUPTED_CODES = [130, -signal.SIGINT]


class Hunt(NamedTuple):
    """A hunt, and the bugs that it may find by their names, such as `known/redis-sentinel`."""

    scenario: pathlib.Path
    settings: list
    bugs: dict
    # The mutant that is selected in the executable of `scripts/mutants.py build`.
    mutant: str = ""


class Record(NamedTuple):
    seed: int
    runs: int
    # `ci` for the bugs that are cheap to find, and otherwise `nightly`.
    suite: str = "nightly"

    @property
    def limit(self):
        return 2 * self.runs + 10


def all_hunts():
    for board in "known", "planted", "windows", "unseen", "autopilot":
        for system in scoreboard.BOARDS[board]():
            scenario, *settings = system.hunt
            bugs = {f"{board}/{bug.name}": bug for bug in system.bugs if bug.points}
            yield Hunt(scoreboard.INPUTS / f"{scenario}.yaml", settings, bugs)
    for bug in sum(services.SETS.values(), []):
        yield Hunt(bug.scenario, [], {f"services/{bug.name}": Bug(bug.name, "", bug.symptom)})
    boards = [("mutants", mutants.PATCHES / "hunt.yaml", mutants.RAFT)]
    boards += [
        (path.stem, path, mutants.HEALING)
        for path in sorted(scenarios.ROOT.glob("Tests/Scenarios/healing/hunt-*.yaml"))
    ]
    for board, scenario, planted in boards:
        for name in (mutant.id for mutant in planted):
            # Any failure counts, because the unmodified program has none.
            yield Hunt(scenario, [], {f"{board}/{name}": Bug(name, "", ".")}, name)


def runs_until_found(program, hunt, seed, limits):
    """Hunts until each bug in `limits` is found or past its limit. Returns the runs that the found ones took."""
    # PATH would silently fall back to Debian's version of a server.
    for directory in re.findall(r"/opt/[^/]+", " ".join(hunt.settings)):
        if not os.path.isdir(directory):
            sys.exit(f"error: {directory} is missing; install it with scripts/scenarios.py")
    found, runs = {}, 0
    with tempfile.TemporaryDirectory() as out, tempfile.TemporaryFile("w+") as log:
        command = [program, "hunt", hunt.scenario, *(f"--set={each}" for each in hunt.settings)]
        command += [f"--seed={seed}", f"--runs={max(limits.values())}", "--jobs=1", "--no-report", f"--out={out}"]
        with subprocess.Popen(command, env=os.environ | {"MUTANT": hunt.mutant}, stdout=log, stderr=log) as process:
            has_exited = False
            while not has_exited and any(name not in found and runs < limit for name, limit in limits.items()):
                time.sleep(POLL_SECONDS)
                has_exited = process.poll() is not None
                for run in scoreboard.stored_runs(f"{out}/results.sqlite", runs):
                    runs += 1
                    for name, limit in limits.items():
                        if runs <= limit and shows(hunt.bugs[name], *run):
                            found.setdefault(name, runs)
            process.send_signal(signal.SIGINT)
        expected_codes = INTERRUPTED_CODES + ([VIOLATION_CODE] if found else VERDICT_CODES)
        # A mutant may also trap.
        if hunt.mutant:
            expected_codes += [CRASH_CODE]
        if not runs or process.returncode not in expected_codes:
            log.seek(0)
            sys.exit(f"error: the hunt in {hunt.scenario} exited with {process.returncode}:\n{log.read()}")
    return found


def shows(bug, point, verdict, cpu_ns, sentence, record):
    if verdict != "violation" or point not in bug.points:
        return False
    return re.search(bug.failure, scoreboard.failure_text(sentence, record))


def search(program, hunt, limits, seeds):
    """Tries one seed after another on the bugs in `limits`. Returns a record for each bug that was found."""
    found = {}
    for seed in seeds:
        missing = {name: limit for name, limit in limits.items() if name not in found}
        if missing:
            counts = runs_until_found(program, hunt, seed, missing)
            found |= {name: Record(seed, runs) for name, runs in counts.items()}
    return found


def read_records(path):
    with path.open() as file:
        rows = csv.DictReader(file, delimiter="\t")
        return {row["bug"]: Record(int(row["seed"]), int(row["runs"]), row["suite"]) for row in rows}


def write_records(path, records):
    rows = [("bug", *Record._fields)] + [(name, *records[name]) for name in sorted(records)]
    path.write_text("".join("\t".join(map(str, row)) + "\n" for row in rows))


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", help="the faultline executable")
    parser.add_argument(
        "names", nargs="+", metavar="name", help="a bug (known/redis-lock), a board (known), or the suite `ci`"
    )
    parser.add_argument(
        "--record",
        type=int,
        metavar="RUNS",
        help="hunt for up to RUNS runs, also for bugs without a record, and record the counts",
    )
    parser.add_argument("--seeds", type=int, nargs="+", choices=SEEDS, default=SEEDS, help="try only these seeds")
    parser.add_argument("--records", type=pathlib.Path, default=RECORDED, help="the file with the recorded counts")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    return parser, parser.parse_intermixed_args()


def main():
    parser, arguments = parse_arguments()
    records, hunts = read_records(arguments.records), list(all_hunts())
    known = {name for hunt in hunts for name in hunt.bugs}
    if unknown := records.keys() - known:
        sys.exit(f"error: {arguments.records}: found {min(unknown)}; expected a bug of a board")

    def aliases(name):
        return {name, name.split("/")[0], records[name].suite if name in records else name}

    chosen = set()
    for word in arguments.names:
        matches = {name for name in (known if arguments.record else records) if word in aliases(name)}
        if not matches:
            parser.error(f"found {word}; expected a bug, a board or a suite in {arguments.records}")
        chosen |= matches

    def check(hunt):
        limits = {name: arguments.record or records[name].limit for name in hunt.bugs if name in chosen}
        # If nothing has changed, the recorded seeds are enough.
        recorded_seeds = {records[name].seed for name in limits if name in records}
        seeds = sorted(arguments.seeds, key=lambda seed: seed not in recorded_seeds)
        return limits, search(arguments.program, hunt, limits, seeds)

    missed = 0
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        for limits, found in pool.map(check, hunts):
            for name, limit in limits.items():
                if name not in found:
                    missed += 1
                    print(f"✗ {name}: not found in {limit} runs with the seeds {arguments.seeds}", flush=True)
                    continue
                seed, runs, _ = found[name]
                print(f"✓ {name}: found in run {runs} of {limit} with seed {seed}", flush=True)
                if arguments.record:
                    records[name] = records.get(name, found[name])._replace(seed=seed, runs=runs)
                    write_records(arguments.records, records)
    print(f"Hunts found {len(chosen) - missed} of {len(chosen)} bugs.")
    sys.exit(1 if missed else 0)


if __name__ == "__main__":
    main()
