"""A pytest plugin that collects scenarios as tests. See docs/how-to/ci.md."""

import os
import shutil
import subprocess
import sysconfig

import pytest

MEANINGS = {1: "a violation", 2: "inconclusive", 3: "not deterministic"}


def pytest_addoption(parser):
    group = parser.getgroup("faultline")
    group.addoption("--faultline-seeds", metavar="A..B", help="run each scenario with these seeds")
    group.addoption("--faultline-hunt", metavar="TIME", help="fuzz each scenario for this duration, such as 1m")


def pytest_configure(config):
    config.addinivalue_line("markers", "faultline: a Faultline scenario")


@pytest.fixture
def faults():
    """Stands in for the fixture that exists only in a simulation."""
    pytest.fail("this test starts faults; run it with `faultline run compose.yaml -- pytest`", pytrace=False)


def pytest_ignore_collect(collection_path):
    """Skips Faultline's output directories, which contain copies of scenarios."""
    is_output = collection_path.parent.name == "results" and collection_path.name in ("runs", "hunts", "sweeps")
    return is_output or None


def pytest_collect_file(file_path, parent):
    if file_path.suffix not in (".yaml", ".yml"):
        return None
    keys = {line.partition(":")[0] for line in file_path.read_text(errors="replace").splitlines()}
    if keys & {"faultline", "x-faultline"} or "compose" in keys and keys & {"workload", "faults", "expect"}:
        return ScenarioFile.from_parent(parent, path=file_path)
    return None


class ScenarioFile(pytest.File):
    def collect(self):
        scenario = Scenario.from_parent(self, name="hunt" if self.config.option.faultline_hunt else "run")
        scenario.add_marker("faultline")
        yield scenario


class Scenario(pytest.Item):
    def runtest(self):
        # Find the executable even if its virtual environment is not activated.
        program = shutil.which("faultline", path=sysconfig.get_path("scripts")) or "faultline"
        time, seeds = self.config.option.faultline_hunt, self.config.option.faultline_seeds
        options = ["--for", time] if time else ["--artifacts", "failures"] + (["--seeds", seeds] if seeds else [])
        done = subprocess.run(
            [program, self.name, os.path.relpath(self.path), *options], capture_output=True, text=True
        )
        if done.returncode:
            pytest.fail(f"{MEANINGS.get(done.returncode, 'an error')}\n{done.stderr}{done.stdout}", pytrace=False)

    def reportinfo(self):
        return self.path, 0, f"{self.name} {self.path.name}"
