#!/usr/bin/env python3
"""Compares `faultline hunt` with the handwritten scenarios in scenarios/hunt on the Raft mutants.

`combine DIRECTORY` applies the mutants of Raft and of the control loop to one copy of the package, so that one build
is enough. The environment variable DEFECT then selects a mutant.
`measure PROGRAM` prints how many runs each approach needs to find each mutant.
With --healing, it hunts for the mutants of the control loop in scenarios/healing.
"""

import argparse
import collections
import concurrent.futures
import difflib
import json
import math
import os
import pathlib
import re
import statistics
import subprocess
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
MUTANTS = ROOT / "Tests/Mutants"
RAFT_PATCHES = sorted(MUTANTS.glob("D*.patch"))
HEALING_PATCHES = sorted(MUTANTS.glob("healing/*.patch"))
# For each mutant, [detections, seeds] per handwritten scenario, as measured by `faultline-lab mutants --seeds 300`.
DETECTIONS = json.loads((ROOT / "scripts/mutants/detections.json").read_text())
HEALING_HUNTS = sorted(ROOT.glob("scenarios/healing/hunt-*.yaml"))
WRITTEN = [ROOT / f"scenarios/hunt/{name}.yaml" for name in ("clocks", "datagrams", "disks", "members", "partial")]
# Matches the signature and body of a function, initializer or computed property of a top-level type, in
# swift-format's layout.
MEMBER = re.compile(
    r"^(  (?:[@\w()]+ )*(?:func |init\b|var \w+: (?=[^\n=]*\{))[^{]*\{)((?: [^\n]*)|(?:\n.*?\n  ))\}$", re.M | re.S
)
SELECTOR = 'import Glibc\n\npublic let plantedDefect = getenv("DEFECT").flatMap { Int(String(cString: $0), radix: 36) } ?? 0\n'


def patched_files(patch):
    """Returns the patched contents of each file that the patch changes."""
    paths = re.findall(r"^\+\+\+ b/(\S+)", patch.read_text(), re.M)
    with tempfile.TemporaryDirectory() as directory:
        subprocess.run(["cp", "--parents", *paths, directory], cwd=ROOT, check=True)
        subprocess.run(["git", "apply", patch], cwd=directory, check=True)
        return {path: pathlib.Path(directory, path).read_text() for path in paths}


def with_return(signature, body):
    has_result = "->" in signature.rpartition(")")[2] or " var " in signature
    return f" return {body.strip()} " if has_result and "return" not in body else body


def combined(text, variants):
    """Merges variants of a file, so that each member selects its body at run time.

    Lines that a variant adds outside of members are included unconditionally.
    """
    members = [MEMBER.findall(each) for each in [text, *variants.values()]]
    assert len(set(map(len, members))) == 1, f"one of {', '.join(variants)} adds or removes a member"
    versions = iter(zip(*members))

    def merge(_):
        (signature, body), *others = next(versions)
        changed = {defect: other for defect, (_, other) in zip(variants, others) if other != body}
        branches = "".join(
            f"if plantedDefect == {int(defect, 36)} {{{with_return(signature, other)}}} else "
            for defect, other in changed.items()
        )
        return f"{signature} {branches}{{{with_return(signature, body)}}} }}" if changed else f"{signature}{body}}}"

    result = MEMBER.sub(merge, text)
    for defect, variant in variants.items():
        old, new = (MEMBER.sub("", each).split("\n") for each in (text, variant))
        for change, start, _, first, last in difflib.SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
            assert change in ("equal", "insert"), f"{defect} changes a line outside of members"
            if change == "insert":
                anchor = old[start - 1] + "\n"
                assert result.count(anchor) == 1, f"{defect} adds a line after one that is not unique"
                result = result.replace(anchor, anchor + "\n".join(new[first:last]) + "\n")
    return result


def combine(directory):
    directory.mkdir(parents=True, exist_ok=True)
    subprocess.run(["cp", "-a", "Package.swift", "Sources", "Tests", "faultline", directory], cwd=ROOT, check=True)
    variants = collections.defaultdict(dict)
    for patch in RAFT_PATCHES + HEALING_PATCHES:
        for path, text in patched_files(patch).items():
            variants[path][patch.stem] = text
    for path, texts in variants.items():
        (directory / path).write_text("import FaultlinePrimitives\n" + combined((ROOT / path).read_text(), texts))
    (directory / "Sources/Base/Primitives/PlantedDefect.swift").write_text(SELECTOR)


def hunt(defect, seed, runs, scenario=MUTANTS / "hunt.yaml"):
    """Returns the number of runs until the first violation or trap, or infinity."""
    with tempfile.TemporaryDirectory() as directory:
        options = f"--seed {seed} --runs {runs} --jobs 1 --fail-fast --no-report --out {directory}".split()
        done = subprocess.run(
            [arguments.path, "hunt", scenario, *options],
            env={**os.environ, "DEFECT": defect},
            capture_output=True,
        )
        assert done.returncode in (0, 1, 2, 70), done.stderr
        findings = json.loads(pathlib.Path(directory, "report.json").read_text())["scenarios"][0]["findings"]
    return min((max(1, finding["first_run"]) for finding in findings), default=math.inf)


def written_runs(defect):
    """Returns the median number of runs that the handwritten scenarios need in round-robin order."""
    rate = statistics.mean(found / seeds for found, seeds in DETECTIONS[defect])
    return math.inf if rate == 0 else 1 if rate >= 0.5 else math.ceil(math.log(0.5) / math.log(1 - rate))


def cpu_seconds(work):
    before = sum(os.times()[2:4])
    work()
    return sum(os.times()[2:4]) - before


def text(runs):
    return f"{runs:g}" if runs < math.inf else "not found"


def measure(defects):
    def median(defect):
        return statistics.median(hunt(defect, seed + 1, arguments.runs) for seed in range(arguments.hunts))

    written = [
        arguments.path,
        "run",
        *WRITTEN,
        "--seeds=1..8",
        "--jobs=1",
        "--quiet",
        "--artifacts=none",
        "--no-trace",
        "--no-metrics",
    ]
    cost = (
        cpu_seconds(lambda: hunt("", 1, 100))
        / 100
        / (cpu_seconds(lambda: subprocess.run(written)) / (8 * len(WRITTEN)))
    )
    print(f"A run of the hunt takes {cost:.2f} times the CPU time of a handwritten scenario.")
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        for defect, runs in zip(defects, pool.map(median, defects)):
            remark = " later" if runs * cost > written_runs(defect) else ""
            print(f"| {defect} | {text(runs)} | {text(written_runs(defect))} |{remark}", flush=True)


def measure_healing(defects):
    def hunts(defect):
        return [hunt(defect, 1, arguments.runs, scenario) for scenario in HEALING_HUNTS]

    print("| defect |", *(f"{scenario.stem} |" for scenario in HEALING_HUNTS))
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        for defect, counts in zip(["", *defects], pool.map(hunts, ["", *defects])):
            print(f"| {defect or 'none'} |", *(f"{text(runs)} |" for runs in counts), flush=True)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("step", choices=["combine", "measure"])
    parser.add_argument("path", type=pathlib.Path)
    parser.add_argument("defects", nargs="*")
    parser.add_argument("--healing", action="store_true", help="use the mutants of the control loop")
    parser.add_argument("--runs", type=int, default=300, help="maximum number of runs per hunt")
    parser.add_argument("--hunts", type=int, default=5, help="number of hunts per mutant; the median is reported")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    arguments = parser.parse_intermixed_args()
    patches = HEALING_PATCHES if arguments.healing else RAFT_PATCHES
    if arguments.step == "combine":
        combine(arguments.path)
    else:
        (measure_healing if arguments.healing else measure)(arguments.defects or [patch.stem for patch in patches])
