#!/usr/bin/env python3
"""Turns mutant failures into regression scenarios, and measures how well they shrink.

    keep ID SCENARIO SEED   shrinks the failure with pinned random choices, extends the run until the unmodified
                            build passes, and writes scenarios/regressions/ID-CHECKER-NUMBER.yaml
    measure                 shrinks the original failure of every regression again, and prints results/shrink.md

Both use the mutants that `./faultline-lab --release mutants --build` writes to .build/mutants/bin, and the unmodified build
("core") in .build/release.
"""

import glob
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
REGRESSIONS = os.path.join(ROOT, "scenarios/regressions")
PROGRAMS = os.path.join(ROOT, ".build/mutants/bin")
BUDGET = 60
# The number of seeds with which a regression must fail on its mutant and pass on the unmodified build.
SEEDS = 50
SIZE = re.compile(r"([\d,]+) faults?, ([\d,]+) operations?, ([\d,]+) nodes? and ([^,]+?)(?: of|, in)")


def program(name):
    found = glob.glob(f"{PROGRAMS}/{name}-*-release") if name != "core" else [f"{ROOT}/.build/release/faultline"]
    if len(found) != 1:
        sys.exit(
            f"{PROGRAMS}: found {len(found)} executables for {name}; expected one, from ./faultline-lab --release mutants --only {name} --build"
        )
    return found[0]


def hunts():
    paths = sorted(glob.glob(f"{ROOT}/scenarios/hunt/*.yaml"))
    return {re.search(r"^name: (.*)$", open(path).read(), re.M)[1]: path for path in paths}


def shrink(mutant, hunt, seed, out):
    """Shrinks a failure. Returns the elapsed seconds, or None if the run does not fail."""
    start = time.monotonic()
    result = subprocess.run(
        [
            program(mutant),
            "shrink",
            hunts()[hunt],
            "--seed",
            seed,
            "--pin",
            "--for",
            f"{BUDGET}s",
            "--out",
            out,
            "--quiet",
        ]
    )
    return time.monotonic() - start if result.returncode == 0 else None


def outcomes(executable, path, first, last, *settings):
    """Returns the set of outcomes over a seed range: each run's first violation, 'pass' or 'inconclusive'."""
    result = subprocess.run(
        [
            executable,
            "run",
            path,
            "--seeds",
            f"{first}..{last}",
            *settings,
            "--format",
            "json",
            "--quiet",
            "--artifacts",
            "none",
        ],
        capture_output=True,
        text=True,
    )
    found = []
    for line in result.stdout.splitlines():
        run = json.loads(line)
        violated = [each["name"] for each in run["expectations"] if each["verdict"] in ("violation", "violated")]
        failures = [each["invariant"] for each in run["violations"]] + violated
        found.append(failures[0] if run["verdict"] == "violation" else run["verdict"])
    return set(found) if len(found) == last - first + 1 else {"crash"}


def nanoseconds(text):
    number, unit = re.fullmatch(r"([\d.]+)(ns|us|ms|s|m|h)", text).groups()
    return round(float(number) * {"ns": 1, "us": 1e3, "ms": 1e6, "s": 1e9, "m": 60e9, "h": 3600e9}[unit])


def keep(mutant, hunt, seed):
    with tempfile.TemporaryDirectory() as directory:
        small = f"{directory}/small.yaml"
        seconds = shrink(mutant, hunt, seed, small)
        if seconds is None:
            return f"{mutant} {hunt} {seed}: does not fail"
        text = open(small).read()
        where = f"{mutant} {hunt} {seed}, {seconds:.0f} s"
        if "It fails with any seed." not in text:
            return f"{where}: its random choices could not be pinned"
        comments = [line for line in text.splitlines() if line.startswith("#") and "./faultline" not in line]
        body = "\n".join(line for line in text.splitlines() if not line.startswith("#"))
        # Without requests a run proves nothing, so one client sends a request at the end.
        body = re.sub(r"^  only: \[\]$", "  only: [200]", body, flags=re.M)
        length = nanoseconds(re.search(r"^duration: (\S+)$", body, re.M)[1])
        verdicts = []
        # The unmodified build needs time to finish the operation that the mutant fails. Try short extensions first.
        for extra_ms in (0, 100, 300, 1000, 3000, 10000):
            end = -(-(length // 1_000_000 + extra_ms) // 100) * 100 if extra_ms else None
            longer = re.sub(r"^duration: .*$", f"duration: {end}ms", body, flags=re.M) if extra_ms else body
            open(small, "w").write(longer + "\n")
            own = int((re.search(r"^seed: (\d+)$", body, re.M) or [0, 1])[1])
            failures = outcomes(program(mutant), small, 1, SEEDS) | outcomes(program(mutant), small, own, own)
            baseline = outcomes(program("core"), small, 1, SEEDS) | outcomes(program("core"), small, own, own)
            # The unmodified build must also pass if simultaneous events are reordered.
            baseline |= outcomes(program("core"), small, 1, SEEDS, "--set", "ties=seeded")
            verdicts.append(f"+{extra_ms} ms {'/'.join(sorted(failures))}, core {'/'.join(sorted(baseline))}")
            if len(failures) == 1 and baseline == {"pass"} and not failures & {"pass", "inconclusive"}:
                return write(mutant, failures.pop(), comments, longer, where)
        return f"{where}: no regression: {'; '.join(verdicts)}"


def write(mutant, check, comments, body, where):
    number = 1
    while os.path.exists(f"{REGRESSIONS}/{mutant}-{check}-{number}.yaml"):
        number += 1
    file = f"{mutant}-{check}-{number}"
    name = file.lower().replace("_", "-")
    sentence = re.search(r"^sentence: (.*)$", open(f"{ROOT}/Tests/Mutants/{mutant}.patch").read(), re.M)[1]
    body = re.sub(r"^name: .*$", f"name: {name}", body, flags=re.M)
    comments = [
        re.sub(
            r"^# It fails with any seed\.$",
            f"# This scenario fails with any seed on mutant {mutant}, and passes on the unmodified code.",
            each,
        )
        for each in comments
    ]
    while comments and comments[-1] == "#":
        comments.pop()
    os.makedirs(REGRESSIONS, exist_ok=True)
    head = [f"# {mutant}: {sentence}", "#"]
    open(f"{REGRESSIONS}/{file}.yaml", "w").write("\n".join(head + comments) + "\n" + body.strip() + "\n")
    return f"{where}: saved as {file}"


def measure():
    rows, sizes = [], []
    for path in sorted(glob.glob(f"{REGRESSIONS}/*.yaml")):
        mutant = os.path.basename(path).split("-")[0]
        origin = re.search(r"^# From .* of (\S+) with seed (\d+)$", open(path).read(), re.M)
        if origin is None:
            continue  # Written by hand.
        hunt, seed = origin.groups()
        with tempfile.TemporaryDirectory() as directory:
            small = f"{directory}/small.yaml"
            seconds = shrink(mutant, hunt, seed, small)
            name = os.path.basename(path)[: -len(".yaml")]
            if seconds is None:
                rows.append(f"| {name} | {hunt} | no longer fails in the hunt |")
                continue
            text = open(small).read()
        before = SIZE.search(re.search(r"^# From (.*)$", text, re.M)[1]).groups()
        after = SIZE.search(re.search(r"^# to (.*)$", text, re.M)[1]).groups()
        runs = re.search(r"in ([\d,]+) runs", text)[1]
        minimal, pinned = (
            "No single fault, operation or node can be removed" in text,
            "It fails with any seed." in text,
        )
        sizes.append((int(after[0]), int(after[1].replace(",", "")), seconds, minimal, pinned, int(before[0])))
        pairs = [f"{then} → {now}" for then, now in zip(before, after)]
        rows.append(
            f"| {name} | {hunt} | {' | '.join(pairs)} | {'yes' if minimal else 'no'} | {'yes' if pinned else 'no'} | {runs} | {seconds:.1f} |"
        )
        print(rows[-1], file=sys.stderr)
    faults, operations, times = ([size[index] for size in sizes] for index in range(3))
    hard = [size for size in sizes if size[5] >= 5]
    soon = sum(size[2] <= BUDGET and size[3] for size in sizes)
    print(f"""# Shrinking

## Conclusion

**Shrinking reduced {soon} of {len(sizes)} failures to a 1-minimal scenario within {BUDGET} s.**
The median time was {statistics.median(times):.1f} s.

| left after shrinking | median | maximum |
|---|---|---|
| faults | {statistics.median(faults):g} | {max(faults)} |
| operations | {statistics.median(operations):g} | {max(operations)} |

## Method

    ./faultline-lab --release mutants --regressions
    python3 scripts/mutants/regressions.py measure > results/shrink.md

The scenarios in `scenarios/regressions` come from failures that hunts found in
[mutants](mutants.md). The script shrinks each original failure again with
`faultline shrink --pin --for {BUDGET}s`, using {os.cpu_count()} cores in parallel.

A result is *1-minimal* if the search finished within its budget, so that no single fault,
operation, node or fixed choice can be removed. A result is *pinned* if its random choices are
fixed, so that it fails with every seed.

## Results

| regression | from | faults | operations | nodes | virtual time | 1-minimal | pinned | runs | wall s |
|---|---|---|---|---|---|---|---|---|---|""")
    print("\n".join(rows))
    print(f"""
## Limitations

- Many of these defects appear before the first fault, which makes them easy to shrink.
  Only {len(hard)} failures started with five or more faults. For those,
  the median fault count after shrinking was {statistics.median(size[0] for size in hard):g},
  the median operation count was {statistics.median(size[1] for size in hard):g},
  and shrinking took at most {max(size[2] for size in hard):.1f} s.
- The table omits failures that
  [could not be kept as regressions](../docs/internals/mutants.md#failures-without-a-regression).""")


if sys.argv[1:2] == ["keep"] and len(sys.argv) == 5:
    print(keep(*sys.argv[2:]))
elif sys.argv[1:] == ["measure"]:
    measure()
else:
    sys.exit(__doc__)
