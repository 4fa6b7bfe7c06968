#!/usr/bin/env python3
"""Fails if a simulation executes 3 % more instructions than Tests/Fixtures/Baselines/instructions.json records.

CPU times are too noisy for a gate, but Cachegrind's counts are within 2 % after unrelated changes. They
depend on the build configuration, the compiler and the C library. CONTRIBUTING.md says which ones were used.
"""

import argparse
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[1]
RECORDED = ROOT / "Tests/Fixtures/Baselines/instructions.json"
TOLERANCE = 0.03
# A larger gain must be recorded. It would hide later slowdowns, or it means that the simulation did not run.
MAX_UNRECORDED_GAIN = 0.1
NO_FILES = ["--artifacts=none"]
# The arguments of `faultline run`. The runs are short, because Cachegrind is about 30 times slower.
SIMULATIONS = {
    "healing": ["healing/members-die.yaml", *NO_FILES],
    "raft": ["raft/nemesis.yaml", *NO_FILES],
    "mesh": ["mesh/phi-accrual.yaml", *NO_FILES],
    "crdt": ["crdt/late-joiner.yaml", *NO_FILES],
    "files": ["raft/leader-crash.yaml", "--set=workload.rate=10/s"],
}
# A run that writes files now and then takes up to 5 % more instructions, so the least of several counts is used.
ATTEMPTS_WITH_FILES = 3
# Valgrind 3.19 crashes in the `sigsuspend` with which libdispatch parks the main thread.
SIGSUSPEND = "#include <unistd.h>\nint sigsuspend(const void *mask) { return pause(); }\n"


def count_instructions(program, preload, scenario, *options):
    """Returns the number of instructions of a run and its child processes. The run must pass."""
    with tempfile.TemporaryDirectory() as directory:
        # The same paths and environment in every checkout.
        os.symlink(ROOT / "scenarios", f"{directory}/scenarios")
        environment = {"SWIFT_DETERMINISTIC_HASHING": "1", "LD_PRELOAD": preload, "PATH": os.defpath}
        valgrind = ["valgrind", "--tool=cachegrind", "--cache-sim=no", "--trace-children=yes"]
        command = [*valgrind, program, "run", f"scenarios/{scenario}", "--jobs=1", "--quiet", *options]
        done = subprocess.run(command, cwd=directory, env=environment, capture_output=True, text=True)
    counts = re.findall(r"I\s+refs:\s+([\d,]+)", done.stderr)
    if done.returncode != 0 or not counts:
        sys.exit(f"error: {scenario} exited with {done.returncode}; expected 0\n{done.stdout}{done.stderr}")
    return sum(int(count.replace(",", "")) for count in counts)


def least_count(program, preload, *arguments):
    attempts = 1 if NO_FILES[0] in arguments else ATTEMPTS_WITH_FILES
    return min(count_instructions(program, preload, *arguments) for _ in range(attempts))


def measure(program):
    with tempfile.TemporaryDirectory() as directory, concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        stripped, preload = f"{directory}/faultline", f"{directory}/sigsuspend.so"
        # Valgrind 3.19 cannot read DWARF 5.
        subprocess.run(["strip", "--strip-debug", "-o", stripped, program], check=True)
        subprocess.run(["cc", "-shared", "-xc", "-o", preload, "-"], input=SIGSUSPEND, text=True, check=True)
        counts = pool.map(lambda arguments: least_count(stripped, preload, *arguments), SIMULATIONS.values())
        return dict(zip(SIMULATIONS, counts))


def compare(counts, recorded):
    """Prints each count beside the recorded one. Returns whether all are within the tolerance."""
    has_passed = True
    for name, count in counts.items():
        change = count / recorded[name] - 1
        is_expected = -MAX_UNRECORDED_GAIN < change < TOLERANCE
        advice = "; record the gain with --record" if change <= -TOLERANCE else ""
        print(f"{'✓' if is_expected else '✗'} {name}: {count:,} instructions, {change:+.1%}{advice}")
        has_passed &= is_expected
    return has_passed


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=pathlib.Path, help=".build/debug/faultline or .build/release/faultline")
    parser.add_argument("--record", action="store_true", help="record the counts; give the reason in the commit")
    arguments = parser.parse_args()
    recorded = json.loads(RECORDED.read_text())
    configuration = arguments.program.parent.name
    if configuration not in recorded or not arguments.program.is_file():
        parser.error(f"found {arguments.program}; expected an executable in a directory {' or '.join(recorded)}")
    counts = measure(arguments.program.resolve())
    if arguments.record:
        RECORDED.write_text(json.dumps(recorded | {configuration: counts}, indent=2) + "\n")
    elif not compare(counts, recorded[configuration]):
        sys.exit("If the change is deliberate, run this command with --record, and give the reason in the commit.")


if __name__ == "__main__":
    main()
