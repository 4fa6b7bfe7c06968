"""Tests that drive the executable and the scripts from outside. pytest.ini lists the suites.

    pytest Tests/System -m gate

`.ci/prepare` lists the Debian packages that they need.
"""

import os
import pathlib

import pytest
from support import FAULTLINE, LAUNCHER, ROOT, succeed


def pytest_addoption(parser):
    parser.addoption("--seeds", default="1..3", metavar="FIRST..LAST", help="the seeds of test_seeds.py")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    """Rejects a test that is in no suite, because CI would never run it."""
    suites = {line.partition(":")[0] for line in config.getini("markers") if ": suite: " in line}
    for item in items:
        if not suites & {mark.name for mark in item.iter_markers()}:
            raise pytest.UsageError(f"{item.nodeid} has no suite; expected one of the marks {sorted(suites)}")


@pytest.fixture(scope="session")
def executable():
    """The path of the executable itself, for the tests that copy, relink or instrument it."""
    if FAULTLINE != LAUNCHER:
        return pathlib.Path(FAULTLINE).absolute()
    succeed(LAUNCHER, "build", "--product", "faultline")
    return ROOT / ".build/debug/faultline"


@pytest.fixture(scope="session", autouse=True)
def image_cache(tmp_path_factory):
    os.environ["FAULTLINE_CACHE"] = str(tmp_path_factory.mktemp("cache"))


@pytest.fixture(scope="session")
def example_stores():
    succeed("sh", "scenarios/servers/crashes/build.sh")


@pytest.fixture(scope="session")
def example_raft():
    succeed("sh", "Benchmarks/scoreboards/protocol/build.sh")


@pytest.fixture(scope="session")
def debian(tmp_path_factory):
    """A Debian root file system with Python and Redis. Building it needs root."""
    root = tmp_path_factory.mktemp("debian") / "root"
    succeed("mmdebstrap", "--variant=essential", "--include=python3-venv,redis-server,gosu", "bookworm", root)
    # Tests also use it as another user.
    succeed("chmod", "-R", "a+rX", root.parent)
    return root
