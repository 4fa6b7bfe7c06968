#!/usr/bin/env python3
"""Checks that the score resists gaming, and that its training set predicts its test set.

Scores the included policies and those of Tests/Fixtures/Policies/gaming.py on both sets. Exits with 1 if a check fails.
"""

import argparse
import collections
import csv
import itertools
import pathlib
import subprocess
import sys

INCLUDED = ("guarded", "experience")
GAMING = "python3 Tests/Fixtures/Policies/gaming.py"
PROGRAMS = {
    "threshold": ("python3 python/examples/threshold.py", "plan"),
    "random": (f"{GAMING} random_remediation", "plan"),
    "constant": (f"{GAMING} constant", "loop"),
    "reflex": (f"{GAMING} reflex", "loop"),
    "switch_off": (f"{GAMING} switch_off", "loop"),
}
MAX_TRIVIAL_SCORE = 10
MAX_GAIN_OF_TRICK = 1
MIN_AGREEMENT = 0.8


def score(faultline, suite, seeds, out):
    """Runs one set, and returns the score of each policy."""
    options = [word for name in INCLUDED for word in ("--policy", name)]
    options += [word for line, phases in PROGRAMS.values() for word in ("--command", line, "--replaces", phases)]
    command = [faultline, "score", "--suite", suite, "--seeds", seeds, "--out", out, "--report", out / "table.md"]
    out.mkdir(parents=True, exist_ok=True)
    subprocess.run([*command, *options], check=True, cwd=pathlib.Path(__file__).parent.parent)
    gains, possible = collections.Counter(), collections.Counter()
    with open(out / "runs.csv") as runs:
        for run in csv.DictReader(runs):
            gains[run["policy"]] += float(run["utility"]) - float(run["utility_at_0"])
            possible[run["policy"]] += float(run["utility_at_100"]) - float(run["utility_at_0"])
    names = {name: name for name in ("none", *INCLUDED)} | {name: line for name, (line, _) in PROGRAMS.items()}
    return {name: 100 * gains[policy] / possible[policy] for name, policy in names.items()}


def kendall_tau(one, other):
    """Returns Kendall's τ-a of two scorings of the same policies."""
    products = [(one[a] - one[b]) * (other[a] - other[b]) for a, b in itertools.combinations(one, 2)]
    return sum((product > 0) - (product < 0) for product in products) / len(products)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("faultline", type=lambda path: pathlib.Path(path).resolve(), help="the executable")
    parser.add_argument("--train-seeds", default="1..4", metavar="A..B")
    parser.add_argument("--test-seeds", default="1..8", metavar="A..B")
    parser.add_argument("--out", type=pathlib.Path, default="results/runs/check-score")
    arguments = parser.parse_args()
    out = arguments.out.resolve()
    train = score(arguments.faultline, "train", arguments.train_seeds, out / "train")
    test = score(arguments.faultline, "test", arguments.test_seeds, out / "test")
    tau = kendall_tau(train, test)
    trivial = max(scores[name] for scores in (train, test) for name in ("constant", "random"))
    trick = max(scores["switch_off"] - scores["reflex"] for scores in (train, test))
    checks = {
        f"constant and random score at most {trivial:.1f}": trivial <= MAX_TRIVIAL_SCORE,
        f"switching nodes off gains at most {trick:.1f} points": trick <= MAX_GAIN_OF_TRICK,
        f"guarded leads reflex by {test['guarded'] - test['reflex']:.1f} points": test["guarded"] > test["reflex"],
        f"Kendall's τ of {len(test)} policies is {tau:.2f}": tau >= MIN_AGREEMENT,
    }
    for text, holds in checks.items():
        print("ok    " if holds else "FAILED", text)
    sys.exit(not all(checks.values()))


main()
