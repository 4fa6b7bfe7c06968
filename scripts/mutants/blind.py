#!/usr/bin/env python3
"""Compares `faultline hunt` with the scenarios in scenarios/hunt, on the planted defects of Raft.

`combine FOLDER` puts all defects into a copy of the package, so that one build is enough. The variable DEFECT then selects one.
`measure PROGRAM` prints after how many runs a hunt and the written scenarios first find each defect.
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

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
PATCHES = sorted(HERE.glob("D*.patch"))
WRITTEN = [ROOT / f"scenarios/hunt/{name}.yaml" for name in ("clocks", "datagrams", "disks", "members", "partial")]
# The signature and the body of a function, an initializer or a computed property of a top-level type, as swift-format lays them out.
MEMBER = re.compile(r"^(  (?:[@\w()]+ )*(?:func |init\b|var \w+: (?=[^\n=]*\{))[^{]*\{)((?: [^\n]*)|(?:\n.*?\n  ))\}$", re.M | re.S)
SELECTOR = 'import Glibc\n\npublic let plantedDefect = getenv("DEFECT").flatMap { Int(String(cString: $0), radix: 36) } ?? 0\n'


def patched_files(patch):
    """Returns the new text of each file that the patch changes."""
    paths = re.findall(r"^\+\+\+ b/(\S+)", patch.read_text(), re.M)
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["cp", "--parents", *paths, folder], cwd=ROOT, check=True)
        subprocess.run(["git", "apply", patch], cwd=folder, check=True)
        return {path: pathlib.Path(folder, path).read_text() for path in paths}


def with_return(signature, body):
    has_result = "->" in signature.rpartition(")")[2] or " var " in signature
    return f" return {body.strip()} " if has_result and "return" not in body else body


def combined(text, variants):
    """Returns the text in which each member has the bodies of all variants. A line that one adds outside of members is always there."""
    members = [MEMBER.findall(each) for each in [text, *variants.values()]]
    assert len(set(map(len, members))) == 1, f"one of {', '.join(variants)} adds or removes a member"
    versions = iter(zip(*members))

    def merge(_):
        (signature, body), *others = next(versions)
        changed = {defect: other for defect, (_, other) in zip(variants, others) if other != body}
        branches = "".join(f"if plantedDefect == {int(defect, 36)} {{{with_return(signature, other)}}} else " for defect, other in changed.items())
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


def combine(folder):
    folder.mkdir(parents=True, exist_ok=True)
    subprocess.run(["cp", "-a", "Package.swift", "Sources", "Tests", "faultline", folder], cwd=ROOT, check=True)
    variants = collections.defaultdict(dict)
    for patch in PATCHES:
        for path, text in patched_files(patch).items():
            variants[path][patch.stem] = text
    for path, texts in variants.items():
        (folder / path).write_text("import FaultlineRaft\n" * ("/Raft/" not in path) + combined((ROOT / path).read_text(), texts))
    (folder / "Sources/Protocols/Raft/PlantedDefect.swift").write_text(SELECTOR)


def hunt(defect, seed, runs):
    """Returns the number of runs up to the first failure. A defect may also make the program trap."""
    with tempfile.TemporaryDirectory() as folder:
        options = f"--seed {seed} --runs {runs} --jobs 1 --fail-fast --no-report --out {folder}".split()
        done = subprocess.run([arguments.path, "hunt", HERE / "hunt.yaml", *options], env={**os.environ, "DEFECT": defect}, capture_output=True)
        assert done.returncode <= 0, done.stderr
        verdicts = [json.loads(line)["verdict"] for log in pathlib.Path(folder).glob("trials-*") for line in log.open() if not line.startswith('{"inputs"')]
    has_trapped = done.returncode < 0
    return len(verdicts) + has_trapped if has_trapped or "violation" in verdicts else math.inf


def written_runs(defect):
    """The median number of runs if the written scenarios take turns, by their rates in results/mutants.md."""
    row = re.findall(rf"^\| {defect} \|.*", (ROOT / "results/mutants.md").read_text(), re.M)[-1]
    rate = statistics.mean(int(found) / int(seeds) for found, seeds in re.findall(r"(\d+) in (\d+)", row))
    return math.inf if rate == 0 else 1 if rate >= 0.5 else math.ceil(math.log(0.5) / math.log(1 - rate))


def processor_seconds(work):
    before = sum(os.times()[2:4])
    work()
    return sum(os.times()[2:4]) - before


def measure(defects):
    def median(defect):
        return statistics.median(hunt(defect, seed + 1, arguments.runs) for seed in range(arguments.hunts))

    def text(runs):
        return f"{runs:g}" if runs < math.inf else "not found"

    written = [arguments.path, "run", *WRITTEN, "--seeds=1..8", "--jobs=1", "--quiet", "--artifacts=none", "--no-trace", "--no-metrics"]
    cost = processor_seconds(lambda: hunt("", 1, 100)) / 100 / (processor_seconds(lambda: subprocess.run(written)) / (8 * len(WRITTEN)))
    print(f"A run of the hunt takes {cost:.2f} times the CPU time of a written one.")
    with concurrent.futures.ThreadPoolExecutor(arguments.jobs) as pool:
        for defect, runs in zip(defects, pool.map(median, defects)):
            remark = " later" if runs * cost > written_runs(defect) else ""
            print(f"| {defect} | {text(runs)} | {text(written_runs(defect))} |{remark}", flush=True)


parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("step", choices=["combine", "measure"])
parser.add_argument("path", type=pathlib.Path)
parser.add_argument("defects", nargs="*", default=[patch.stem for patch in PATCHES])
parser.add_argument("--runs", type=int, default=300, help="the most runs of one hunt")
parser.add_argument("--hunts", type=int, default=5, help="the number of hunts, of which the median counts")
parser.add_argument("--jobs", type=int, default=os.cpu_count())
arguments = parser.parse_intermixed_args()
combine(arguments.path) if arguments.step == "combine" else measure(arguments.defects)
