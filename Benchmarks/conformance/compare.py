"""Runs the CPython and Go test suites natively and on a simulated node, and compares the outcomes.

Exits with 1 if a test passes only natively and is not in known.json, if a test hangs, or if fewer than 99 % pass.
Requires the Debian packages libpython3.11-testsuite and golang-go.
"""

import argparse
import collections
import concurrent.futures
import datetime
import fnmatch
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
PYTHON = "/usr/bin/python3"
MODULES = [
    f"test_{name}"
    for name in """
    socket select selectors epoll poll time signal threading queue os posix fcntl mmap ssl subprocess resource pty
    asyncio.test_events asyncio.test_streams asyncio.test_subprocess asyncio.test_sock_lowlevel multiprocessing_fork""".split()
]
PACKAGES = ["net", "os", "time", "sync", "os-signal", "net-http"]


def outcomes(lines):
    """Returns the outcome and output of each started test. A test that never finished counts as a hang."""
    found, name = {}, None
    for line in lines:
        if match := re.fullmatch(r"@@ (\S+)(?: (\w+))?", line):
            name = match[1]
            found.setdefault(name, ["hang", ""])[0] = match[2] or "hang"
        elif name and line:
            found[name][1] += line + "\n"
    return found


def run_natively(arguments, environment, options):
    """Runs a command on the host without root privileges, and returns its output lines."""
    with tempfile.TemporaryDirectory() as directory:
        os.chmod(directory, 0o777)
        user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] if os.getuid() == 0 else []
        variables = environment | {
            "PATH": "/usr/sbin:/usr/bin:/sbin:/bin",
            "HOME": directory,
            "LANG": "C.UTF-8",
            "TZ": "UTC",
        }
        with open(f"{directory}/output", "a+", errors="replace") as output:
            subprocess.run(
                [*user, *arguments],
                cwd=directory,
                env=variables,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )
            output.seek(0)
            return output.read().splitlines()


def run_hosted(arguments, environment, options):
    command = " ".join(arguments).replace(str(options.directory), "/scenario") + "; exit 9"
    server = {"command": command, "environment": environment, "directory": str(options.directory)}
    scenario = {
        "faultline": 1,
        "name": "suite",
        "duration": "24h",
        "clocks": {"start": str(datetime.date.today())},
        "cluster": {"nodes": 1, "program": "server", "server": server},
        "expect": ["safety"],
    }
    # Some tests crash processes on purpose.
    server["allow_crashes"] = "died of"
    with tempfile.TemporaryDirectory() as directory:
        pathlib.Path(directory, "suite.yaml").write_text(json.dumps(scenario))
        done = subprocess.run(
            [
                options.program,
                "run",
                "suite.yaml",
                "--no-report",
                "--no-trace",
                "--no-metrics",
                "--quiet",
                "--out",
                "out",
            ],
            cwd=directory,
            capture_output=True,
            text=True,
        )
        if done.returncode not in (1, 2):
            sys.exit(f"Faultline exited with {done.returncode} in {command}:\n{done.stdout}{done.stderr}")
        lines = next(pathlib.Path(directory).glob("out/*/*/output.log")).read_text(errors="replace").splitlines()
        return [re.sub(r"^\S+ n1 . ?", "", line) for line in lines] + done.stdout.splitlines()


def run_suite(suite, run, options):
    """Runs a suite, and resumes it after any test that aborts the run."""
    name = str(options.directory / suite) if suite in PACKAGES else suite
    environment = {"GOROOT": options.goroot, "ONLY": options.only, "GOMAXPROCS": "1"}
    found = {}
    while True:
        lines = run(
            [PYTHON, f"{options.directory}/runner.py", name, str(len(found)), str(options.step)],
            environment,
            options,
        )
        new = outcomes(lines)
        found |= new
        if "@@@" in lines:
            return found
        if not new:
            sys.exit(f"{suite} does not start:\n" + "\n".join(lines[-20:]))


def compare(suite, options):
    stored = options.directory / f"{suite}.{options.step}.json"
    if not stored.exists():
        stored.write_text(
            json.dumps(run_suite(suite, run_natively, argparse.Namespace(**vars(options) | {"only": ""})))
        )
    native = json.loads(stored.read_text())
    if not options.program:
        return {}
    hosted = run_suite(suite, run_hosted, options)
    passing = [name for name, (outcome, _) in native.items() if outcome == "pass" and options.only in name]
    found = {name: hosted.get(name, ["skip", "the test does not exist on a node"]) for name in passing}
    print(f"{suite}: {sum(outcome == 'pass' for outcome, _ in found.values())} of {len(found)}", file=sys.stderr)
    return found


def page(results, reasons):
    counts = {
        suite: collections.Counter(outcome for outcome, _ in found.values()) for suite, found in results.items()
    }
    counts["**all**"] = total = sum(counts.values(), collections.Counter())
    text = (HERE / "introduction.md").read_text().format(share=100 * total["pass"] / total.total())
    text += "\n| suite | pass natively | pass on a node | fail | skipped | hang |\n|---|--:|--:|--:|--:|--:|\n"
    for suite, count in counts.items():
        cells = [count.total(), count["pass"], count["wrong"], count["skip"], count["hang"]]
        text += f"| {'Go ' + suite.replace('-', '/') if suite in PACKAGES else suite} | {' | '.join(f'{cell:,}' for cell in cells)} |\n"
    text += "\n### Known differences\n\n| reason | tests |\n|---|---|\n"
    text += "".join(
        f"| {reason} | {', '.join(f'`{name}`' for name in names)} |\n" for reason, names in reasons.items()
    )
    return text + "\n" + (HERE / "limitations.md").read_text()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "suites",
        nargs="*",
        default=MODULES + PACKAGES,
        help="CPython test modules, and Go packages such as net-http",
    )
    parser.add_argument(
        "--program",
        type=os.path.abspath,
        help="the faultline executable; without it, only the native outcomes are stored",
    )
    parser.add_argument(
        "--directory",
        type=pathlib.Path,
        required=True,
        help="world-readable cache for Go test binaries and native outcomes",
    )
    parser.add_argument("--step", type=int, default=1, help="run only every STEP-th test")
    parser.add_argument("--only", default="", help="run only the tests whose names contain this string")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--page", type=pathlib.Path, help="write the results to this file")
    options = parser.parse_args()
    options.directory = options.directory.resolve()
    options.directory.mkdir(exist_ok=True)
    options.goroot = subprocess.check_output(["go", "env", "GOROOT"], text=True).strip()
    shutil.copy(HERE / "runner.py", options.directory)
    for package in options.suites:
        if package in PACKAGES and not (options.directory / package).exists():
            subprocess.run(
                [
                    "go",
                    "test",
                    "-c",
                    "-tags=timetzdata",
                    "-o",
                    options.directory / package,
                    package.replace("-", "/"),
                ],
                check=True,
            )
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        results = dict(zip(options.suites, pool.map(lambda suite: compare(suite, options), options.suites)))

    known, reasons, unknown = json.loads((HERE / "known.json").read_text()), collections.defaultdict(list), 0
    tests = {name: result for found in results.values() for name, result in found.items()}
    different = {name: result for name, result in tests.items() if result[0] != "pass"}
    for name, (outcome, output) in different.items():
        reason = next(
            (reason for reason, patterns in known.items() if any(fnmatch.fnmatch(name, each) for each in patterns)),
            None,
        )
        reasons[reason or "Not explained."].append(name)
        if reason is None or outcome == "hang":
            unknown += 1
            print(f"✗ {name}: {outcome}\n{output[-1500:]}")
    print(
        f"{len(tests) - len(different)} of {len(tests)} tests that pass natively pass on a node; {unknown} differences are new."
    )
    if options.page:
        options.page.write_text(page(results, reasons))
    is_whole = options.step == 1 and options.suites == MODULES + PACKAGES and not options.only
    sys.exit(1 if unknown or is_whole and len(different) * 100 > len(tests) else 0)


main()
