"""Runs tests of CPython and Go natively and on a node, and compares the outcomes.

The exit code is 1 if a test passes natively but not on a node and is not in known.json, if one hangs, or if fewer than 99 % pass.
It needs the Debian packages libpython3.11-testsuite and golang-go.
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
MODULES = [f"test_{name}" for name in """
    socket select selectors epoll poll time signal threading queue os posix fcntl mmap ssl subprocess resource pty
    asyncio.test_events asyncio.test_streams asyncio.test_subprocess asyncio.test_sock_lowlevel multiprocessing_fork""".split()]
PACKAGES = ["net", "os", "time", "sync", "os-signal", "net-http"]


def outcomes(lines):
    """The outcome and the output of each test that has begun. One without an outcome has ended the run."""
    found, name = {}, None
    for line in lines:
        if match := re.fullmatch(r"@@ (\S+)(?: (\w+))?", line):
            name = match[1]
            found.setdefault(name, ["hang", ""])[0] = match[2] or "hang"
        elif name and line:
            found[name][1] += line + "\n"
    return found


def run_natively(words, environment, options):
    """Runs without the rights of root."""
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o777)
        user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] if os.getuid() == 0 else []
        variables = environment | {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "HOME": folder, "LANG": "C.UTF-8", "TZ": "UTC"}
        with open(f"{folder}/output", "a+", errors="replace") as output:
            subprocess.run([*user, *words], cwd=folder, env=variables, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
            output.seek(0)
            return output.read().splitlines()


def run_hosted(words, environment, options):
    command = " ".join(words).replace(str(options.folder), "/scenario") + "; exit 9"
    server = {"command": command, "environment": environment, "folder": str(options.folder)}
    scenario = {
        "faultline": 1, "name": "suite", "duration": "24h", "clocks": {"start": str(datetime.date.today())},
        "cluster": {"nodes": 1, "program": "server", "server": server}, "expect": ["safety"],
    }
    # Tests let processes crash on purpose.
    server["allow_crashes"] = "died of"
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "suite.yaml").write_text(json.dumps(scenario))
        done = subprocess.run(
            [options.program, "run", "suite.yaml", "--no-report", "--no-trace", "--no-metrics", "--quiet", "--out", "out"],
            cwd=folder, capture_output=True, text=True)
        if done.returncode not in (1, 2):
            sys.exit(f"Faultline ended with {done.returncode} in {command}:\n{done.stdout}{done.stderr}")
        lines = next(pathlib.Path(folder).glob("out/*/*/output.log")).read_text(errors="replace").splitlines()
        return [re.sub(r"^\S+ n1 . ?", "", line) for line in lines] + done.stdout.splitlines()


def run_suite(suite, run, options):
    """Goes on after each test that ends the run."""
    name = str(options.folder / suite) if suite in PACKAGES else suite
    environment = {"GOROOT": options.goroot, "ONLY": options.only, "GOMAXPROCS": "1"}
    found = {}
    while True:
        lines = run([PYTHON, f"{options.folder}/runner.py", name, str(len(found)), str(options.step)], environment, options)
        new = outcomes(lines)
        found |= new
        if "@@@" in lines:
            return found
        if not new:
            sys.exit(f"{suite} does not start:\n" + "\n".join(lines[-20:]))


def compare(suite, options):
    stored = options.folder / f"{suite}.{options.step}.json"
    if not stored.exists():
        stored.write_text(json.dumps(run_suite(suite, run_natively, argparse.Namespace(**vars(options) | {"only": ""}))))
    native = json.loads(stored.read_text())
    if not options.program:
        return {}
    hosted = run_suite(suite, run_hosted, options)
    passing = [name for name, (outcome, _) in native.items() if outcome == "pass" and options.only in name]
    found = {name: hosted.get(name, ["skip", "it does not exist on a node"]) for name in passing}
    print(f"{suite}: {sum(outcome == 'pass' for outcome, _ in found.values())} of {len(found)}", file=sys.stderr)
    return found


def page(results, reasons):
    counts = {suite: collections.Counter(outcome for outcome, _ in found.values()) for suite, found in results.items()}
    counts["**all**"] = total = sum(counts.values(), collections.Counter())
    text = (HERE / "introduction.md").read_text().format(share=100 * total["pass"] / total.total())
    text += "\n| suite | pass natively | pass on a node | wrong | skip themselves | hang |\n|---|--:|--:|--:|--:|--:|\n"
    for suite, count in counts.items():
        cells = [count.total(), count["pass"], count["wrong"], count["skip"], count["hang"]]
        text += f"| {'Go ' + suite.replace('-', '/') if suite in PACKAGES else suite} | {' | '.join(f'{cell:,}' for cell in cells)} |\n"
    text += "\n## Known differences\n\n| reason | tests |\n|---|---|\n"
    return text + "".join(f"| {reason} | {', '.join(f'`{name}`' for name in names)} |\n" for reason, names in reasons.items())


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("suites", nargs="*", default=MODULES + PACKAGES, help="modules of CPython, and packages of Go such as net-http")
    parser.add_argument("--program", type=os.path.abspath, help="Faultline; without it, only the native outcomes are stored")
    parser.add_argument("--folder", type=pathlib.Path, required=True, help="keeps Go's programs and the native outcomes; readable by all")
    parser.add_argument("--step", type=int, default=1, help="run only every STEP-th test")
    parser.add_argument("--only", default="", help="run only the tests with this text in their names")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--page", type=pathlib.Path, help="write the results to this file")
    options = parser.parse_args()
    options.folder = options.folder.resolve()
    options.folder.mkdir(exist_ok=True)
    options.goroot = subprocess.check_output(["go", "env", "GOROOT"], text=True).strip()
    shutil.copy(HERE / "runner.py", options.folder)
    for package in options.suites:
        if package in PACKAGES and not (options.folder / package).exists():
            subprocess.run(["go", "test", "-c", "-tags=timetzdata", "-o", options.folder / package, package.replace("-", "/")], check=True)
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        results = dict(zip(options.suites, pool.map(lambda suite: compare(suite, options), options.suites)))

    known, reasons, unknown = json.loads((HERE / "known.json").read_text()), collections.defaultdict(list), 0
    tests = {name: result for found in results.values() for name, result in found.items()}
    different = {name: result for name, result in tests.items() if result[0] != "pass"}
    for name, (outcome, output) in different.items():
        reason = next((reason for reason, patterns in known.items() if any(fnmatch.fnmatch(name, each) for each in patterns)), None)
        reasons[reason or "Not explained."].append(name)
        if reason is None or outcome == "hang":
            unknown += 1
            print(f"✗ {name}: {outcome}\n{output[-1500:]}")
    print(f"{len(tests) - len(different)} of {len(tests)} tests that pass natively pass on a node; {unknown} differences are new.")
    if options.page:
        options.page.write_text(page(results, reasons))
    is_whole = options.step == 1 and options.suites == MODULES + PACKAGES and not options.only
    sys.exit(1 if unknown or is_whole and len(different) * 100 > len(tests) else 0)


main()
