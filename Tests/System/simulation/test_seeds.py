"""The scenarios of the built-in programs pass with any seed. The soak run gives `--seeds` fresh ones."""

import golden
import pytest
from support import FAULTLINE, ROOT, succeed, summaries

pytestmark = pytest.mark.scenarios


def test_every_scenario_passes_with_the_same_digest_in_two_processes(pytestconfig):
    """At most one run in a hundred may be inconclusive."""
    directories, seeds = golden.DIRECTORIES, pytestconfig.getoption("seeds")
    first, last = map(int, seeds.split(".."))
    files = [path for directory in directories for path in ROOT.glob(f"{directory}/*.yaml")]
    runs = summaries(*directories, "--seeds", seeds, "--twice")
    others = {run["replay"]: run["verdict"] for run in runs if run["verdict"] != "pass"}
    assert len(runs) == len(files) * (last - first + 1)
    assert set(others.values()) <= {"inconclusive"}, others
    assert len(others) * 100 <= len(runs), others


def test_merged_shards_equal_an_unsharded_sweep(tmp_path):
    sweep = [FAULTLINE, "sweep", "scenarios/raft/leader-crash.yaml", "--seeds", "1..24", "--quiet"]
    succeed(*sweep, "--out", tmp_path / "whole")
    shards = [tmp_path / f"shard-{number}" for number in (1, 2, 3)]
    for number, out in enumerate(shards, 1):
        succeed(*sweep, "--shard", f"{number}/3", "--out", out)
    succeed(FAULTLINE, "merge", *shards, "--out", tmp_path / "merged", "--quiet")

    def tables(name):
        succeed(FAULTLINE, "export", tmp_path / name, "--csv", tmp_path / f"{name}-tables")
        return {
            path.name: path.read_text() for path in tmp_path.glob(f"{name}-tables/*.csv") if path.stem != "costs"
        }

    whole = tables("whole")
    assert whole
    assert tables("merged") == whole
