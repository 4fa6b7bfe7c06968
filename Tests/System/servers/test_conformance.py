"""Samples of the CPython and Go test suites pass on a node as they do natively."""

import pathlib
import sys
import tempfile

import pytest
import scenarios
from support import FAULTLINE, ROOT, succeed

pytestmark = pytest.mark.servers


@pytest.fixture(scope="module")
def compare():
    with tempfile.TemporaryDirectory() as directory:
        # The native tests run as another user.
        pathlib.Path(directory).chmod(0o755)
        yield [sys.executable, "Benchmarks/conformance/compare.py", "--directory", directory, "--program"]


def test_a_sample_of_every_suite_passes(compare):
    succeed(*compare, FAULTLINE, "--step", 12)


def test_a_sanitized_tracer_reports_nothing(tmp_path, monkeypatch, executable, compare):
    program = tmp_path / "sanitized"
    flags = ["-fsanitize=address,undefined", "-fno-sanitize-recover=all"]
    succeed("bash", "Tests/System/servers/relink.sh", executable, ROOT / "Sources/Host/CTracer", program, *flags)
    succeed(*scenarios.BUILDS["/kv/kv"])
    # A node's init process is a fork of Faultline that never frees memory.
    monkeypatch.setenv("ASAN_OPTIONS", "detect_leaks=0:exitcode=70")
    monkeypatch.setenv("UBSAN_OPTIONS", "exitcode=70")
    files = [
        "Benchmarks/conformance/programs.yaml",
        "Tests/Fixtures/Scenarios/servers/kv-crash.yaml",
        "scenarios/servers/redis-power.yaml",
    ]
    succeed(program, "run", *files, "--quiet", "--artifacts=none")
    modules = ["socket", "selectors", "time", "signal", "os", "posix", "fcntl", "subprocess", "pty"]
    succeed(*compare, program, "--step", 12, *(f"test_{name}" for name in modules), "net", "os")
