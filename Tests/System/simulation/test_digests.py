"""The same scenario, seed and version give the same digest. `scripts/golden.py` records the digests."""

import json
import os

import golden
import pytest
from support import LAUNCHER, LIVE, ROOT, summaries

FIXTURES = "Tests/Fixtures"


def paths(*patterns):
    groups = [sorted(ROOT.glob(f"{pattern}.yaml")) for pattern in patterns]
    assert all(groups)
    return [path for group in groups for path in group]


def assert_golden(files, **options):
    found = {run["scenario"]: run["digest"] for run in summaries(*files, **options)}
    recorded = json.loads(golden.GOLDEN.read_text())
    assert len(found) == len(files)
    assert found == {name: recorded[name] for name in found}


@pytest.mark.gate
def test_the_default_build_has_the_golden_digests():
    """All meshes would take ten CPU minutes in the default build, so `DeterminismTests` has the longer ones."""
    files = paths(*(f"{directory}/*" for directory in golden.DIRECTORIES))
    short_meshes = paths(
        *(f"scenarios/mesh/{name}" for name in ["heal-coordinators", "heal-storm"]),
        *(
            f"{FIXTURES}/Scenarios/mesh/{name}"
            for name in ["flapping-link", "lifeguard", "partition", "heal-cache"]
        ),
        f"{FIXTURES}/Scenarios/hunt-mesh/faults",
    )
    assert_golden([path for path in files if "program: mesh" not in path.read_text()] + short_meshes)


@pytest.mark.swift_build
def test_the_other_build_system_has_the_golden_digests():
    files = paths("scenarios/healing/*", "scenarios/raft/*", "scenarios/mesh/crash", "scenarios/crdt/late-joiner")
    assert_golden(files, command=[LAUNCHER], env=os.environ | {"FAULTLINE_BUILD_SYSTEM": "swiftbuild"})


@pytest.mark.live
def test_the_live_trait_changes_no_digest():
    """Poisons freed memory. Without the optimizer, the compiler can free the healing state that F13 reads."""
    files = paths(
        *(f"scenarios/{name}" for name in ["gossip/spread", "mesh/crash", "identity/stolen-key"]),
        *(f"{FIXTURES}/Scenarios/{name}" for name in ["crdt/restarts", "raft/two-nodes"]),
        *(f"{FIXTURES}/Regressions/{name}-*" for name in ["D13", "D20", "D42", "F13"]),
    )
    poison = {"MALLOC_PERTURB_": "165", "GLIBC_TUNABLES": "glibc.malloc.tcache_count=0"}
    assert_golden(files, command=[*LIVE, "sim"], env=os.environ | poison)
