#!/usr/bin/env python3
"""Scores the random search of hunts against a recorded reference. results/checks.md explains the method.

Each mutant in the reference is hunted with several seeds, without the survey. Its rate is its finds divided by the cost
of all its runs, misses included. The score is the mean logarithm of the rates, relative to the reference. Exits with 1 if
the score is more than three standard errors below zero.
"""

import argparse
import concurrent.futures
import json
import math
import os
import pathlib
import random
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from typing import NamedTuple

import mutants
import scoreboard

REFERENCE = mutants.ROOT / "Tests/Fixtures/Baselines/search-score.json"
SCENARIO = mutants.PATCHES / "hunt.yaml"
SEEDS = 8
# The reference has other seeds than the check, so that its luck and the check's are independent.
REFERENCE_SEEDS = range(101, 133)
MAX_RUNS = 40
# About one hunt in a thousand has a history whose check takes many minutes. It then counts as a miss.
TIME_LIMIT_SECONDS = 120
MAX_STANDARD_ERRORS = 3
RESAMPLES = 2000
VIOLATION_CODE, INCONCLUSIVE_CODE, CRASH_CODE = 1, 2, 70


class Hunt(NamedTuple):
    has_found: bool
    # The events that its runs took, which are the same on every machine.
    cost: int


Hunts = Mapping[str, Sequence[Hunt]]


class Score(NamedTuple):
    value: float
    standard_error: float

    @property
    def passes(self) -> bool:
        return self.value >= -MAX_STANDARD_ERRORS * self.standard_error

    def __str__(self) -> str:
        least = math.exp(-MAX_STANDARD_ERRORS * self.standard_error)
        return (
            f"The search finds bugs at {math.exp(self.value):.0%} of the reference's rate, with a standard error of"
            f" {self.standard_error:.1%}. The check needs {least:.0%}."
        )


def hunt(program: pathlib.Path, mutant: str, seed: int) -> Hunt:
    """Hunts until the first violation. An empty name selects the unmodified program."""
    # With equal seeds, all mutants would meet the same faults, and share their luck.
    own_seed = seed * 1_000_000 + int(mutant or "0", 36) % 1_000_000
    with tempfile.TemporaryDirectory() as out:
        options = [f"--seed={own_seed}", f"--runs={MAX_RUNS}", "--fail-fast", "--jobs=1", "--no-report"]
        command = [str(program), "hunt", str(SCENARIO), "--stages=random,episodes,mutation", f"--out={out}"]
        environment = os.environ | {"MUTANT": mutant}
        try:
            done = subprocess.run(
                command + options, env=environment, capture_output=True, text=True, timeout=TIME_LIMIT_SECONDS
            )
        except subprocess.TimeoutExpired:
            done = subprocess.CompletedProcess(command, INCONCLUSIVE_CODE, "", "It exceeded its time limit.")
        runs = scoreboard.stored_runs(f"{out}/results.sqlite", 0)
    has_found = any(verdict == "violation" for _, verdict, *_ in runs)
    # A mutant may also trap. A hunt without its survey cannot pass.
    if not runs or done.returncode not in (VIOLATION_CODE if has_found else INCONCLUSIVE_CODE, CRASH_CODE):
        sys.exit(f"error: the hunt of '{mutant}' exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return Hunt(has_found, sum(run_cost(record) for *_, record in runs))


def run_cost(record: str) -> int:
    """A run that crashed its worker has no cost."""
    search = json.loads(json.loads(record).get("search", "{}"))
    return int(search.get("feedback", {}).get("cost", 0))


def measure(program: pathlib.Path, names: Sequence[str], seeds: range) -> Hunts:
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        control = pool.submit(hunt, program, "", seeds[0])
        jobs = {name: [pool.submit(hunt, program, name, seed) for seed in seeds] for name in names}
    if control.result().has_found:
        sys.exit("error: a hunt found a violation without a mutant, so its finds mean nothing")
    return {name: [job.result() for job in group] for name, group in jobs.items()}


def log_rate(hunts: Sequence[Hunt]) -> float:
    # Without a find, half a one keeps the logarithm finite.
    return math.log(max(sum(each.has_found for each in hunts), 0.5) / sum(each.cost for each in hunts))


def score(found: Hunts, reference: Hunts) -> Score:
    """Estimates the standard error by drawing both samples from the reference's hunts, with replacement."""

    def difference(first: Hunts, second: Hunts) -> float:
        return statistics.fmean(log_rate(first[name]) - log_rate(second[name]) for name in reference)

    def resampled(like: Hunts) -> Hunts:
        return {name: generator.choices(reference[name], k=len(like[name])) for name in reference}

    generator = random.Random(1)
    by_chance = [difference(resampled(found), resampled(reference)) for _ in range(RESAMPLES)]
    # The logarithm of a rate is biased upward, the more so with fewer seeds.
    return Score(difference(found, reference) - statistics.fmean(by_chance), statistics.stdev(by_chance))


def read_reference() -> Hunts:
    return {name: [Hunt(*each) for each in hunts] for name, hunts in json.loads(REFERENCE.read_text()).items()}


def write_reference(hunts: Hunts) -> None:
    lines = (f'  "{name}": {json.dumps(group)}' for name, group in hunts.items())
    REFERENCE.write_text("{\n" + ",\n".join(lines) + "\n}\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", type=pathlib.Path, help="an executable with all mutants; built by default")
    parser.add_argument("--seeds", type=int, default=SEEDS, help="the number of hunts for each mutant")
    parser.add_argument(
        "--record", action="store_true", help="measure a new reference; give the reason in the commit"
    )
    arguments = parser.parse_args()
    if arguments.seeds < 1:
        parser.error(f"found --seeds {arguments.seeds}; expected at least 1")
    if not arguments.program:
        mutants.build()
    elif not arguments.program.is_file():
        parser.error(f"found --program {arguments.program}; expected an executable")
    program, reference = arguments.program or mutants.PROGRAM, read_reference()
    if arguments.record:
        write_reference(measure(program, list(reference), REFERENCE_SEEDS))
        return
    found = measure(program, list(reference), range(1, arguments.seeds + 1))
    for name, hunts in found.items():
        ratio = math.exp(log_rate(hunts) - log_rate(reference[name]))
        print(f"{name}: found in {sum(each.has_found for each in hunts)} of {len(hunts)} hunts, rate {ratio:.0%}")
    result = score(found, reference)
    print(result)
    sys.exit(0 if result.passes else 1)


if __name__ == "__main__":
    main()
