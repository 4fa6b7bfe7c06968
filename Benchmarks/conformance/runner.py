"""Runs each test of a suite in its own process, natively or on a node. Usage: runner.py SUITE SKIP STEP

Selects every STEP-th test, and skips the first SKIP of those. SUITE is a CPython test module or the path of a Go
test binary. Prints `@@ NAME` before each test, and `@@ NAME OUTCOME` after it.
"""

import importlib
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import traceback
import unittest
import warnings

SECONDS = 120
OUTCOMES = {0: "pass", 77: "skip", -signal.SIGKILL: "hang"}


def python_tests(module):
    def leaves(suite):
        for test in suite:
            yield from leaves(test) if isinstance(test, unittest.TestSuite) else [test]

    def run(test):
        result = unittest.TestResult()
        unittest.TestSuite([test]).run(result)
        for _, text in result.errors + result.failures:
            print(text)
        return 1 if not result.wasSuccessful() else 77 if result.skipped else 0

    from test import support

    # Disable tests that need an external network.
    support.use_resources, support.verbose = [], 0
    tests = leaves(unittest.defaultTestLoader.loadTestsFromModule(importlib.import_module(f"test.{module}")))
    return {test.id().removeprefix("test."): lambda test=test: run(test) for test in tests}


def go_tests(program):
    package = os.path.basename(program).replace("-", "/")

    def run(name):
        # The tests read files in their package directory, and some write there.
        os.chdir(copy)
        done = subprocess.run(
            [program, "-test.short", "-test.v", f"-test.run=^{name}$"],
            capture_output=True,
            text=True,
            errors="replace",
        )
        if done.returncode:
            print(done.stdout[-2000:], done.stderr[:2000])
        return 1 if done.returncode else 77 if f"\n--- SKIP: {name} " in done.stdout else 0

    copy = shutil.copytree(f"{os.environ['GOROOT']}/src/{package}", os.path.abspath(f"src/{package}"))
    names = subprocess.run(
        [program, "-test.list=^Test"], cwd=copy, capture_output=True, text=True, check=True
    ).stdout.split()
    return {f"{package}.{name}": lambda name=name: run(name) for name in names if name.startswith("Test")}


def outcome(test):
    directory = tempfile.mkdtemp(dir=os.getcwd())
    if not (child := os.fork()):
        try:
            os.setsid()
            os.chdir(directory)
            signal.signal(signal.SIGALRM, signal.SIG_DFL)
            code = test()
            sys.stdout.flush()
            os._exit(code)
        except BaseException:
            traceback.print_exc()
            os._exit(1)
    signal.signal(signal.SIGALRM, lambda *_: os.killpg(child, signal.SIGKILL))
    signal.alarm(SECONDS)
    os.waitid(os.P_PID, child, os.WEXITED | os.WNOWAIT)
    signal.alarm(0)
    os.killpg(child, signal.SIGKILL)
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    shutil.rmtree(directory, ignore_errors=True)
    return OUTCOMES.get(code, "wrong")


if __name__ == "__main__":
    suite, skip, step = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
    warnings.simplefilter("ignore")
    tests = go_tests(suite) if "/" in suite else python_tests(suite)
    only = os.environ.get("ONLY", "")
    for name in [name for name in sorted(tests) if only in name][::step][skip:]:
        print(f"\n@@ {name}", flush=True)
        print(f"\n@@ {name} {outcome(tests[name])}", flush=True)
    print("\n@@@", flush=True)
