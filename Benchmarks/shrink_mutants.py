#!/usr/bin/env python3
"""Turns mutant failures into regression scenarios, and measures how well they shrink.

    keep ID SCENARIO SEED   shrinks the failure with pinned random choices, extends the run until the unmodified
                            build passes, and writes Tests/Fixtures/Regressions/ID-CHECKER-NUMBER.yaml
    measure                 shrinks the original failure of every regression again, for results/checks.md

Both use the executable of `Benchmarks/mutants.py build`.
"""

import glob
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time

from mutants import PROGRAM, REGRESSIONS, ROOT, build, outcomes

BUDGET = 60
# The seeds with which a regression must fail on its mutant and pass on the unmodified build.
SEEDS = range(1, 51)
SIZE = re.compile(r"([\d,]+) faults?, ([\d,]+) operations?, ([\d,]+) nodes? and ([^,]+?)(?: of|, in)")


def hunts():
    paths = sorted(glob.glob(f"{ROOT}/Tests/Fixtures/Scenarios/hunt/*.yaml"))
    return {re.search(r"^name: (.*)$", open(path).read(), re.M)[1]: path for path in paths}


def shrink(mutant, hunt, seed, out):
    """Shrinks a failure. Returns the elapsed seconds, or None if the run does not fail."""
    start = time.monotonic()
    options = [f"--seed={seed}", "--pin", f"--for={BUDGET}s", f"--out={out}", "--quiet"]
    result = subprocess.run([PROGRAM, "shrink", hunts()[hunt], *options], env=os.environ | {"MUTANT": mutant})
    return time.monotonic() - start if result.returncode == 0 else None


def nanoseconds(text):
    number, unit = re.fullmatch(r"([\d.]+)(ns|us|ms|s|m|h)", text).groups()
    return round(float(number) * {"ns": 1, "us": 1e3, "ms": 1e6, "s": 1e9, "m": 60e9, "h": 3600e9}[unit])


def keep(mutant, hunt, seed):
    with tempfile.TemporaryDirectory() as directory:
        small = f"{directory}/small.yaml"
        seconds = shrink(mutant, hunt, seed, small)
        if seconds is None:
            sys.exit(f"{mutant} {hunt} {seed}: does not fail")
        text = open(small).read()
        where = f"{mutant} {hunt} {seed}, {seconds:.0f} s"
        if "It fails with any seed." not in text:
            sys.exit(f"{where}: its random choices could not be pinned")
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
            failures = {*outcomes(mutant, small, SEEDS), *outcomes(mutant, small, [own])}
            baseline = {*outcomes("", small, SEEDS), *outcomes("", small, [own])}
            # The unmodified build must also pass if simultaneous events are reordered.
            baseline |= {*outcomes("", small, SEEDS, "--set=ties=seeded")}
            verdicts.append(f"+{extra_ms} ms {'/'.join(sorted(failures))}, core {'/'.join(sorted(baseline))}")
            if len(failures) == 1 and baseline == {"pass"} and not failures & {"pass", "inconclusive"}:
                return write(mutant, failures.pop(), comments, longer, where)
        sys.exit(f"{where}: no regression: {'; '.join(verdicts)}")


def write(mutant, check, comments, body, where):
    number = 1
    while os.path.exists(f"{REGRESSIONS}/{mutant}-{check}-{number}.yaml"):
        number += 1
    file = f"{mutant}-{check}-{number}"
    name = file.lower().replace("_", "-")
    sentence = re.search(r"^sentence: (.*)$", open(f"{ROOT}/Tests/Fixtures/Mutants/{mutant}.patch").read(), re.M)[1]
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

    Benchmarks/shrink_mutants.py measure

The scenarios in `Tests/Fixtures/Regressions` come from failures that hunts found in
mutants. The script shrinks each original failure again with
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
- The table omits failures that could not be kept as regressions.""")


if sys.argv[1:2] == ["keep"] and len(sys.argv) == 5:
    build()
    print(keep(*sys.argv[2:]))
elif sys.argv[1:] == ["measure"]:
    build()
    measure()
else:
    sys.exit(__doc__)
