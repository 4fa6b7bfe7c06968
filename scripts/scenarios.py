#!/usr/bin/env python3
"""Installs the packages that scenarios require, and checks their expected verdicts.

Scenarios declare both with top-level keys:

    requires: {apt: [etcd-server], conda: {/opt/consul: [consul]}}
    expected_verdict: {violation: linearizable, message: overwritten, seeds: 1..10}

A conda package named `pypi:NAME==VERSION` is a Python library, which pip installs into the directory instead.
One named `sid:NAME` is a package of Debian unstable, which is unpacked into the directory without its dependencies.

`expected_verdict` can also be `pass` (the default), `violation` or `inconclusive`. With `seeds`, at least one seed
must show the violation. A scenario also requires the packages of the scenario that it extends, and inherits its
verdict unless it declares one. A PATH is a scenario or a directory; subdirectories are not searched.
"""

import argparse
import collections
import functools
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
from typing import NamedTuple

from ruamel.yaml import YAML

ROOT = pathlib.Path(__file__).resolve().parents[1]
# The directories that hold scenarios and their programs. A scenario may extend one in another directory.
DIRECTORIES = ["scenarios", "Tests/Fixtures/Scenarios", "Tests/Fixtures/Regressions", "Benchmarks/scoreboards"]
# Maps the path of an example executable, as scenarios spell it, to its build command.
BUILDS = {
    "/kv/kv": ["go", "build", "-trimpath", "-o", "scenarios/servers/kv/kv", "scenarios/servers/kv/main.go"],
    "/bin/client": ["sh", "scenarios/servers/crashes/build.sh"],
    "/bin/request": ["sh", "Benchmarks/scoreboards/protocol/hashicorp/build.sh"],
    "/bin/raft": ["sh", "Benchmarks/scoreboards/protocol/build.sh"],
}
# Maps the path of an executable that `install` compiles to its source file and libraries.
DRIVERS = {"/opt/libraft-store": [str(ROOT / "Benchmarks/scoreboards/unseen/libraft_store.c"), "-lraft", "-luv"]}


class Expectation(NamedTuple):
    """A parsed `expected_verdict`."""

    verdict: str
    violation: str = ""
    message: str = ""
    seeds: str = ""

    def matches(self, run, exact):
        """Returns whether a run's JSON summary has this verdict. `exact` forbids other violated checks."""
        checks = [(each["name"], each["detail"]) for each in run["expectations"] if each["verdict"] == "violated"]
        invariants = [(each["invariant"], each["detail"]) for each in run["violations"]]
        if run["verdict"] != self.verdict:
            return False
        if not self.violation:
            return self.verdict == "violation" or not checks
        # The check `safety` fails whenever an invariant does.
        violations = checks + invariants + [("safety", detail) for _, detail in invariants]
        expected_check = "safety" if self.violation in dict(invariants) else self.violation
        if exact and any(name != expected_check for name, _ in checks):
            return False
        return any(name == self.violation and self.message in detail for name, detail in violations)


@functools.cache
def documents(path):
    """Returns the parsed scenario, followed by the scenarios that it extends."""
    document = YAML(typ="safe").load(path)
    return [document, *(documents(path.parent / document["extends"]) if "extends" in document else [])]


def expectation(path):
    declared = next((each["expected_verdict"] for each in documents(path) if "expected_verdict" in each), "pass")
    return Expectation(declared) if isinstance(declared, str) else Expectation("violation", **declared)


def scenario_files(paths):
    files = []
    for path in paths:
        found = sorted([*path.glob("*.yaml"), *path.glob("*.yml")]) if path.is_dir() else [path]
        if not found:
            sys.exit(f"error: {path} contains no scenarios")
        files += [file.resolve() for file in found if file.name != "bugs.yaml"]
    return list(dict.fromkeys(files))


def install_commands(files):
    """Yields the commands that install the required packages. Existing conda environments are left alone."""
    apt = set()
    conda = collections.defaultdict(set)
    for requires in (document.get("requires", {}) for file in files for document in documents(file)):
        apt.update(requires.get("apt", []))
        for prefix, packages in requires.get("conda", {}).items():
            conda[prefix].update(packages)
    if missing := sorted(package for package in apt if not is_installed(package)):
        yield ["apt-get", "update", "-qq"]
        yield ["apt-get", "install", "-y", "-qq", "--no-install-recommends", *missing]
    for prefix, packages in conda.items():
        if os.path.isdir(prefix):
            continue
        libraries = {package for package in packages if package.startswith("pypi:")}
        unstable = {package for package in packages if package.startswith("sid:")}
        if names := sorted(package.removeprefix("sid:") for package in unstable):
            yield ["sh", str(ROOT / "scripts/lib/unpack_debian.sh"), "sid", prefix, *names]
        if programs := sorted(packages - libraries - unstable):
            yield ["micromamba", "create", "-qy", "--channel", "conda-forge", "--prefix", prefix, *programs]
        if names := sorted(library.removeprefix("pypi:") for library in libraries):
            yield [sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--target", prefix, *names]
    for executable, inputs in DRIVERS.items():
        if any(executable in str(documents(file)) for file in files):
            yield ["gcc", "-O1", "-g", "-o", executable, *inputs]


def is_installed(package):
    status = subprocess.run(["dpkg-query", "--show", "--showformat=${Status}", package], capture_output=True)
    return b"ok installed" in status.stdout


def install(files, options):
    environment = os.environ | {"DEBIAN_FRONTEND": "noninteractive"}
    for command in install_commands(files):
        print(*command, flush=True)
        if not options.dry_run:
            subprocess.run(
                command, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, check=True
            )


def run_scenarios(command, files, root):
    """Runs scenarios in `root`, which is the repository or a copy. Yields (file, summary) for each run."""
    batches = collections.defaultdict(dict)
    for file in files:
        is_included = any(file.is_relative_to(ROOT / directory) for directory in DIRECTORIES)
        argument = file.relative_to(ROOT) if is_included else file
        batches[expectation(file).seeds][str(argument)] = file
    for seeds, batch in batches.items():
        options = ["--format", "json", "--quiet", "--artifacts", "none", "--no-diagnosis"]
        options += ["--seeds", str(seeds)] if seeds else []
        result = subprocess.run([*command, "run", *batch, *options], cwd=root, stdout=subprocess.PIPE)
        if result.returncode not in (0, 1, 2):
            sys.exit(f"error: Faultline exited with {result.returncode}")
        for run in map(json.loads, result.stdout.splitlines()):
            yield batch[run["file"]], run


def evict_page_cache():
    for pattern in "bin/*", "sbin/*", "lib/x86_64-linux-gnu/*", "lib/postgresql/*/bin/*":
        for path in pathlib.Path("/usr").glob(pattern):
            if os.path.isfile(path) and os.access(path, os.R_OK):
                with open(path) as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def run_perturbed(program, files, number):
    """Like `run_scenarios`, but changes properties of the host that must not affect a digest.

    These are the directory, file times, free space, page cache, environment, limits, priority and user.
    """
    with tempfile.TemporaryDirectory() as scratch:
        root = f"{scratch}/another directory {number}"
        program = shutil.copy(program, scratch)
        os.mkdir(root)
        subprocess.run(["cp", "-r", "--parents", *DIRECTORIES, root], cwd=ROOT, check=True)
        subprocess.run(["chmod", "-R", "a+rX", scratch], check=True)
        subprocess.run(["fallocate", "-l", f"{number * 64}M", f"{scratch}/filler"], check=True)
        evict_page_cache()
        command = ["bash", "-ec", 'umask 077; ulimit -S -n 512 -s 16384; exec nice "$@"', "bash"]
        if os.getuid() == 0:
            command += ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
        command += ["env", "-i", "TZ=Asia/Tokyo", "TMPDIR=/nowhere", f"RUN={number}", program]
        yield from run_scenarios(command, files, root)


def find_problem(expected, runs, repeat, exact):
    """Returns why a scenario's runs do not meet its expectation, or None if they do."""
    seeds = collections.defaultdict(list)
    for run in runs:
        seeds[run["seed"]].append(run)
    for seed, repeats in seeds.items():
        digests = collections.Counter(run["digest"] for run in repeats)
        if list(digests.values()) != [repeat]:
            return f"seed {seed} has the digests {dict(digests)}; expected {repeat} identical ones"
    if any(all(expected.matches(run, exact) for run in repeats) for repeats in seeds.values()):
        return None
    lines = [f"expected {', '.join(str(field) for field in expected if field)}; found {len(runs)} run(s)"]
    for seed, (run, *_) in seeds.items():
        lines.append(f"seed {seed}: {run['verdict']}")
        lines += [f"  {each['invariant']}: {each['detail']}" for each in run["violations"]]
        lines += [
            f"  {each['name']}: {each['detail']}" for each in run["expectations"] if each["verdict"] != "held"
        ]
    return "\n    ".join(lines)


def check(files, options):
    for executable, command in BUILDS.items():
        if any(executable in str(documents(file)) for file in files):
            subprocess.run(command, cwd=ROOT, check=True)
    program = os.path.abspath(shutil.which(options.program) or options.program)
    runs = {file: [] for file in files}
    for number in range(1, options.repeat + 1):
        print(f"round {number} of {options.repeat}", flush=True)
        results = run_scenarios([program], files, ROOT) if number % 2 else run_perturbed(program, files, number)
        for file, run in results:
            runs[file].append(run)
    failed = 0
    for file in files:
        expected = expectation(file)
        problem = find_problem(expected, runs[file], options.repeat, options.exact)
        failed += problem is not None
        print(f"{'✗' if problem else '✓'} {os.path.relpath(file)}: {problem or expected.verdict}")
    print(f"{len(files) - failed} of {len(files)} scenarios behaved as expected")
    sys.exit(1 if failed else 0)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(required=True)
    installer = commands.add_parser("install", help="install missing packages (needs root)")
    installer.add_argument("--dry-run", action="store_true", help="only print the commands")
    checker = commands.add_parser("check", help="run scenarios and check their verdicts")
    checker.add_argument("program", help="the faultline executable, such as .build/release/faultline")
    checker.add_argument(
        "--repeat",
        type=int,
        default=1,
        metavar="N",
        help="require the same digest in N runs, every second one in a perturbed environment",
    )
    checker.add_argument("--exact", action="store_true", help="allow no violated check besides the expected one")
    for command, action in (installer, install), (checker, check):
        command.add_argument("paths", nargs="+", type=pathlib.Path, metavar="PATH")
        command.set_defaults(action=action)
    options = parser.parse_args()
    try:
        options.action(scenario_files(options.paths), options)
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"error: {error}")


if __name__ == "__main__":
    main()
