"""The packages in Examples, which use Faultline as a user's package does."""

import os

import pytest
from support import ROOT, call, succeed

pytestmark = pytest.mark.packages
# The examples share the compiled modules of Faultline.
SCRATCH = ROOT / ".build/examples"
QUIET = ["--quiet", "--artifacts=none"]


def swift(verb, example):
    options = ["--package-path", f"Examples/{example}", "--scratch-path", SCRATCH, "--build-system", "native"]
    return succeed("swift", verb, *options, env=os.environ | {"FAULTLINE_WHOLE_MODULE": "1"})


def built(example, product):
    swift("build", example)
    return SCRATCH / "debug" / product


@pytest.mark.parametrize("example", sorted(path.parent.name for path in ROOT.glob("Examples/*/Tests")))
def test_the_tests_of_an_example_pass(example):
    assert "✔ Test run with" in swift("test", example)


def test_a_lease_needs_a_margin_for_clock_drift(tmp_path):
    run = [
        built("LeaseLock", "lease-lock"),
        "run",
        "Examples/LeaseLock/fast-clock.yaml",
        "--seeds=1..20",
        "--quiet",
    ]
    succeed(*run, "--out", tmp_path)
    done = call(*run, "--out", tmp_path, "--set", "cluster.lease-lock.margin=0ms")
    assert done.returncode == 1, done.stdout
    assert "one node has the lock" in done.stdout


def test_rumors_spread_deterministically():
    succeed(built("Rumors", "spread-rumors"), "run", "Examples/Rumors/partition.yaml", "--twice", *QUIET)


def test_policies_in_swift_heal_a_mesh_and_a_raft_cluster():
    run = [built("MeshPolicy", "mesh-policy"), "run", *QUIET]
    for policy in "move_keys_first", "suspect_neighbors", "avoid_busy_hosts":
        succeed(*run, "Examples/MeshPolicy/noisy-neighbor.yaml", f"--set=cluster.mesh.healing.policy={policy}")
    succeed(*run, "scenarios/healing/members-die.yaml", "--set=cluster.raft.healing.policy=move_keys_first")


def test_a_raft_variant_fails_over():
    run = [built("PriorityElections", "priority-raft"), "run", "Examples/PriorityElections/failover.yaml", *QUIET]
    succeed(*run, "--set=cluster.raft.election_policy=priority")


def test_a_hunt_finds_the_data_loss_of_quorums_that_do_not_intersect(tmp_path):
    program = built("FlexibleQuorums", "flexible-raft")
    hunt = [program, "hunt", "Examples/FlexibleQuorums/disjoint.yaml", "--runs=20", "--fail-fast", "--quiet"]
    assert call(*hunt, "--out", tmp_path / "disjoint").returncode == 1
    succeed(*hunt, "--set=cluster.raft.quorums.flexible.election=4", "--out", tmp_path / "intersecting")
