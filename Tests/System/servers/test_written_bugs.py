"""Written faults show each published or planted bug, and its fixed version passes them."""

import contextlib
import sqlite3

import pytest
import scoreboard
import services
from support import FAULTLINE, ROOT, call, succeed

pytestmark = pytest.mark.bugs
STORES = ROOT / "scenarios/servers/crashes"


@pytest.mark.usefixtures("example_stores", "example_raft")
@pytest.mark.parametrize(
    ("board", "name"),
    [
        (board, bug.name)
        for board in ["known", "planted"]
        for system in scoreboard.BOARDS[board]()
        for bug in system.bugs
    ],
)
def test_a_bug_of_a_server_reproduces_and_its_control_passes(board, name):
    succeed(scoreboard.__file__, FAULTLINE, "scenarios", "--board", board, name)


@pytest.mark.parametrize("name", [bug.name for group in services.SETS.values() for bug in group])
def test_a_bug_of_a_service_reproduces_and_its_fix_passes(name):
    succeed(services.__file__, "scenarios", name, "--faultline", FAULTLINE)


@pytest.mark.usefixtures("example_stores")
def test_one_scenario_finds_each_storage_bug_and_passes_the_fixed_versions(tmp_path):
    def sweep(defect, seeds, *options):
        out = tmp_path / f"{defect}-{seeds}"
        arguments = [f"--seeds=1..{seeds}", f"--set=cluster.server.environment.DEFECT={defect}", *options]
        call(FAULTLINE, "sweep", STORES / "general.yaml", "--no-report", "--quiet", "--out", out, *arguments)
        with contextlib.closing(sqlite3.connect(out / "results.sqlite")) as store:
            return [verdict for (verdict,) in store.execute("SELECT verdict FROM runs")]

    # The bugs on one line share a fixed version.
    designs = [line.split() for line in succeed(STORES / "bin/store").splitlines() if line]
    assert designs
    for defects in designs:
        for defect in defects:
            assert "violation" in sweep(defect, 200, "--fail-fast"), defect
        fixed = sweep(defects[-1], 10, "--set=cluster.server.environment.TWIN=twin")
        # A run in which a random fault has no effect is inconclusive.
        assert set(fixed) <= {"pass", "inconclusive"}, defects
        assert fixed.count("pass") > 8, defects
