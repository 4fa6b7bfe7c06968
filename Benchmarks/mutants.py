#!/usr/bin/env python3
"""Checks that scenarios and tests detect the defects in Tests/Fixtures/Mutants. docs/internals/testing.md explains the patches.

All mutants are compiled into one executable, in which the environment variable MUTANT selects one. This is known as
mutant schemata (Untch, Offutt and Harrold, "Mutation analysis using mutant schemata", 1993).
"""

import argparse
import collections
import concurrent.futures
import difflib
import functools
import itertools
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
from typing import NamedTuple

ROOT = pathlib.Path(__file__).resolve().parents[1]
PATCHES = ROOT / "Tests/Fixtures/Mutants"
REGRESSIONS = ROOT / "Tests/Fixtures/Regressions"
# A copy of the package with all mutants in it.
TREE = ROOT / ".build/mutants"
PROGRAM = TREE / ".build/debug/faultline"
# The native build system makes one test executable for each package, and Swift Build one for each test target.
TESTS = [
    TREE / products / pattern
    for products in (".build/debug", ".build/end-to-end/debug")
    for pattern in ("*PackageTests.xctest", "*Tests-test-runner")
]
REGRESSION_SEEDS = 2
TEST_TIMEOUT_SECONDS = 900
# The verdicts of runs in which no check has failed. A crash would show nothing about the checks.
UNDETECTED = ("pass", "inconclusive", "crashed", "hung", "out_of_memory")

# Matches the signature and body of a function, initializer or computed property of a type, in swift-format's layout.
MEMBER = re.compile(
    r"^(?P<head>(?P<indent> +)(?:[@\w()]+ )*(?:func |init\b|var \w+: (?=[^\n=]*\{))[^{]*\{)"
    r"(?P<body>(?: [^\n]*)?|\n.*?\n(?P=indent))\}$",
    re.M | re.S,
)
# Matches the declaration and value of a constant of a top-level type, if it fits on one line.
CONSTANT = re.compile(r"^(?P<head>  (?:\w+ )?static let [^=\n]+ = )(?P<body>[^\n]*[\w)])$", re.M)
C_FUNCTION = re.compile(r"^(?P<head>\w[^;{]*\) \{)(?P<body>\n.*?\n)\}$", re.M | re.S)
SELECTOR = """import Glibc

public let selectedMutant = getenv("MUTANT").flatMap { Int(String(cString: $0), radix: 36) } ?? 0
"""
C_SELECTOR = """#define _GNU_SOURCE
#include <stdlib.h>
#define selectedMutant strtol(getenv("MUTANT") ?: "", NULL, 36)
"""


class Mutant(NamedTuple):
    patch: pathlib.Path
    # The `key: value` lines before the diff.
    header: dict

    @property
    def id(self):
        return self.patch.stem

    def patched_files(self):
        """Returns the patched contents of each file that the patch changes."""
        paths = re.findall(r"^\+\+\+ b/(\S+)", self.patch.read_text(), re.M)
        with tempfile.TemporaryDirectory() as directory:
            subprocess.run(["cp", "--parents", *paths, directory], cwd=ROOT)
            if subprocess.run(["git", "apply", self.patch], cwd=directory).returncode != 0:
                sys.exit(f"error: {self.patch}: found a hunk that does not apply; expected it to match the sources")
            return {path: pathlib.Path(directory, path).read_text() for path in paths}


def read_mutants(pattern):
    def read(patch):
        header = patch.read_text().partition("\n--- ")[0]
        return Mutant(patch, dict(re.findall(r"^(\w+): (.*)$", header, re.M)))

    return [read(patch) for patch in sorted(PATCHES.glob(pattern))]


RAFT = read_mutants("*.patch")
HEALING = read_mutants("healing/*.patch")
TESTED = read_mutants("tested/*.patch")
ALL = read_mutants("**/*.patch")


def with_return(signature, body):
    has_result = "->" in signature.rpartition(")")[2] or " var " in signature
    return f" return {body.strip()} " if has_result and "return" not in body else body


def select_body(signature, body, others):
    branches = "".join(f"if ({test}) {{{with_return(signature, other)}}} else " for test, other in others.items())
    return f"{signature} {branches}{{{with_return(signature, body)}}} }}"


def select_value(declaration, value, others):
    return declaration + "".join(f"{test} ? ({other}) : " for test, other in others.items()) + f"({value})"


def merge(pattern, select, text, variants):
    """Replaces each match of `pattern` in `text` that some variants change by a selection among its versions."""
    versions = {name: list(pattern.finditer(variant)) for name, variant in variants.items()}
    for name, matches in versions.items():
        if [match["head"] for match in matches] != [match["head"] for match in pattern.finditer(text)]:
            sys.exit(
                f"error: mutant {name}: found a changed declaration; expected changes of bodies and values only"
            )

    def replace(match):
        head, original = match["head"], match["body"]
        others = {
            f"selectedMutant == {int(name, 36)}": matches.pop(0)["body"] for name, matches in versions.items()
        }
        others = {test: other for test, other in others.items() if other != original}
        return select(head, original, others) if others else match[0]

    return pattern.sub(replace, text)


def combine(path, text, variants):
    """Merges the variants of a Swift or C file, which are keyed by their mutants' IDs.

    Lines that a variant adds outside of functions are included unconditionally.
    """
    function, prelude = (
        (C_FUNCTION, C_SELECTOR) if path.endswith(".c") else (MEMBER, "import FaultlinePrimitives\n")
    )
    result = merge(function, select_body, merge(CONSTANT, select_value, text, variants), variants)
    for name, variant in variants.items():
        old, new = (CONSTANT.sub("", function.sub("", each)).split("\n") for each in (text, variant))
        for change, start, _, first, last in difflib.SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
            if change == "equal":
                continue
            anchor = old[start - 1] + "\n"
            if change != "insert" or result.count(anchor) != 1:
                sys.exit(
                    f"error: mutant {name}: found a change outside of a function; expected lines after a unique line"
                )
            result = result.replace(anchor, anchor + "\n".join(new[first:last]) + "\n")
    return prelude + result


def combined_files():
    """Returns the contents of the files in which the tree with all mutants differs from the package."""
    variants = collections.defaultdict(dict)
    for mutant in ALL:
        for path, text in mutant.patched_files().items():
            variants[path][mutant.id] = text
    files = {path: combine(path, (ROOT / path).read_text(), texts) for path, texts in variants.items()}
    return files | {"Sources/Base/Primitives/SelectedMutant.swift": SELECTOR}


def write_tree(files):
    """Makes TREE a copy of the package with `files` in it. Unchanged files keep their times, and are not compiled."""
    TREE.mkdir(parents=True, exist_ok=True)
    copied = "Package.swift Sources Tests Benchmarks docs scenarios scripts faultline".split()
    excluded = [f"--exclude=/{path}" for path in files]
    options = "--recursive --links --perms --checksum --delete".split()
    subprocess.run(["rsync", *options, *excluded, *copied, TREE], cwd=ROOT, check=True)
    for path, text in files.items():
        if not (TREE / path).exists() or (TREE / path).read_text() != text:
            (TREE / path).write_text(text)


def build(*arguments):
    """Runs the launcher of TREE, in which warnings are not errors. By default, it builds PROGRAM."""
    write_tree(combined_files())
    environment = {name: value for name, value in os.environ.items() if name not in ("FAULTLINE_CI", "MUTANT")}
    command = [TREE / "faultline", *(arguments or ["--version"])]
    if subprocess.run(command, env=environment, stdout=subprocess.DEVNULL).returncode != 0:
        sys.exit(f"error: the mutants in {TREE} do not compile")


def outcomes(name, scenario, seeds, *options):
    """Runs a mutant, or the unmodified program if `name` is empty, with a range of seeds.

    Returns for each run its first failed check, or otherwise its verdict, such as `pass` or `crashed`.
    """
    command = [PROGRAM, "run", scenario, f"--seeds={seeds[0]}..{seeds[-1]}", *options]
    command += "--jobs=1 --format=json --quiet --artifacts=none".split()
    done = subprocess.run(command, env=os.environ | {"MUTANT": name}, capture_output=True, text=True)
    found = []
    for run in map(json.loads, done.stdout.splitlines()):
        failed = [each["invariant"] for each in run["violations"]]
        failed += [each["name"] for each in run["expectations"] if each["verdict"] == "violated"]
        # A check can have a qualifier, as in "availability of writes".
        found.append(failed[0].partition(" of ")[0] if failed else run["verdict"])
    if done.returncode < 0:
        return found + ["crashed"]
    if not found:
        sys.exit(f"error: {scenario}: the program exited with {done.returncode}:\n{done.stderr}")
    return found


def regressions(mutant):
    return sorted(REGRESSIONS.glob(f"{mutant.id}-*.yaml"))


def check_regressions(mutant):
    """Yields whether each regression fails by the check in its name on the mutant, and passes without the mutant."""
    for scenario in regressions(mutant):
        own_seed = re.search(r"^seed: (\d+)$", scenario.read_text(), re.M)
        first = int(own_seed[1]) if own_seed else 1
        seeds = range(first, first + REGRESSION_SEEDS)
        check = scenario.stem.partition("-")[2].rpartition("-")[0]
        mutated, unmodified = outcomes(mutant.id, scenario, seeds), outcomes("", scenario, seeds)
        holds = mutated == [check] * len(seeds) and unmodified == ["pass"] * len(seeds)
        yield (
            holds,
            scenario.stem if holds else f"{scenario.stem}: found {mutated}, and {unmodified} without the mutant",
        )


def check_scenario(mutant, scenario, seeds, options):
    """Returns whether one of the seeds fails on the mutant and passes without it."""
    found = outcomes(mutant.id, scenario, range(1, seeds + 1), "--fail-fast", *options)
    if found[-1] in UNDETECTED:
        return False, f"{mutant.id}: not found in {len(found)} seeds of {scenario.name} (last verdict: {found[-1]})"
    seed = len(found)
    if outcomes("", scenario, [seed], *options) != ["pass"]:
        return False, f"{mutant.id}: seed {seed} of {scenario.name} does not pass without the mutant"
    return True, f"{mutant.id}: {found[-1]} with seed {seed} of {scenario.name}"


def test_outcome(name, pattern):
    """Runs the tests that match `pattern` on a mutant, or on the unmodified program if `name` is empty."""
    options = ["--testing-library", "swift-testing", "--no-parallel", f"--filter={pattern}"]
    environment = os.environ | {"MUTANT": name, "FAULTLINE_TESTS": "all", "FAULTLINE_EXECUTABLE": PROGRAM}
    output = b""
    for executable in [found for path in TESTS for found in sorted(path.parent.glob(path.name))]:
        command = ["timeout", str(TEST_TIMEOUT_SECONDS), executable, *options]
        done = subprocess.run(command, cwd=TREE, env=environment, capture_output=True)
        output += done.stdout + done.stderr
        if b"recorded an issue" in output:
            return "fail"
        # Swift Testing exits with EX_UNAVAILABLE if no test matches.
        if done.returncode not in (0, os.EX_UNAVAILABLE):
            return f"exit with {done.returncode}"
    return "pass" if re.search(rb"Test run with [1-9]", output) else "are missing"


def check_tests(mutant):
    """Returns whether the tests that a mutant names as its oracle fail with it, and pass without it."""
    oracle = mutant.header["oracle"]
    mutated, unmodified = test_outcome(mutant.id, oracle), unmodified_test_outcome(oracle)
    holds = mutated == "fail" and unmodified == "pass"
    return holds, f"{mutant.id}: {oracle} {mutated} with the mutant, and {unmodified} without it"


@functools.cache
def unmodified_test_outcome(pattern):
    return test_outcome("", pattern)


def report(results):
    """Prints each result, and exits with 1 unless there are some and all of them hold."""
    counts = collections.Counter()
    for holds, text in results:
        counts[holds] += 1
        print("✓" if holds else "✗", text, flush=True)
    print(f"{counts[True]} of {counts.total()} checks passed.")
    sys.exit(0 if counts[True] and not counts[False] else 1)


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("build", help="build the executable, and print its path")
    checks = {
        "regressions": "each scenario in Tests/Fixtures/Regressions fails on its mutant, and only on it",
        "scenarios": "the randomized scenario that a mutant names finds it",
        "tests": "the tests that a mutant in Tests/Fixtures/Mutants/tested names fail on it",
    }
    for name, text in checks.items():
        commands.add_parser(name, help=text).add_argument("ids", nargs="*", metavar="ID", help="only these mutants")
    scenarios = commands.choices["scenarios"]
    scenarios.add_argument("--scenario", type=pathlib.Path, help="use this scenario for every mutant")
    scenarios.add_argument("--seeds", type=int, default=2000, help="give up after this many seeds")
    scenarios.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="change the scenario")
    return parser, parser.parse_args()


def main():
    parser, arguments = parse_arguments()

    def chosen(mutants):
        ids = [mutant.id for mutant in mutants]
        if unknown := set(arguments.ids) - set(ids):
            parser.error(f"found {min(unknown)}; expected one of {', '.join(ids)}")
        return [mutant for mutant in mutants if mutant.id in (arguments.ids or ids)]

    def search(mutant):
        scenario = arguments.scenario or ROOT / f"Tests/Fixtures/Scenarios/{mutant.header['scenario']}.yaml"
        return check_scenario(mutant, scenario, arguments.seeds, [f"--set={each}" for each in arguments.set])

    pool = concurrent.futures.ThreadPoolExecutor(os.cpu_count())
    match arguments.command:
        case "build":
            build()
            print(PROGRAM)
        case "regressions":
            mutants = chosen([mutant for mutant in ALL if regressions(mutant)])
            build()
            results = pool.map(lambda mutant: list(check_regressions(mutant)), mutants)
            report(itertools.chain.from_iterable(results))
        case "scenarios":
            mutants = chosen([mutant for mutant in RAFT if arguments.scenario or "scenario" in mutant.header])
            build()
            report(pool.map(search, mutants))
        case "tests":
            mutants = chosen(TESTED)
            build("test", "--all", "--build-only")
            report(pool.map(check_tests, mutants))


if __name__ == "__main__":
    main()
