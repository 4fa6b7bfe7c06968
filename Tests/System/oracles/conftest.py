"""Checks Faultline's telemetry and integrations with third-party tools."""

import pytest
from support import run


@pytest.fixture(scope="session")
def runs(tmp_path_factory):
    """Runs that together have every span and every metric, and fire every included alert."""
    out = tmp_path_factory.mktemp("runs")
    examples = ["nemesis", "replace-a-node", "snapshot-to-a-slow-follower", "dialling-again"]
    raft = [f"scenarios/raft/{name}" for name in examples] + [
        "Tests/Fixtures/Scenarios/raft/slow-disk-on-the-leader"
    ]
    mesh = ["heal-hang", "heal-leak", "heal-lossy-link", "heal-lossy-node", "heal-registry-loss", "partition"]
    mesh += ["heal-upstream", "heal-cache", "heal-scale"]
    others = [
        "scenarios/failing/leader-answers-by-itself",
        "scenarios/crdt/partition-and-heal",
        "Tests/Fixtures/Scenarios/identity/foreign-authority",
    ]
    few = "telemetry={interval: 5s, sampler: {parent_based: {root: {by_name: {mape_k.incident: always_on, others: {ratio: 1%}}}}}}"
    late, overload = "{at: 10s, for: 8s, pause: all}", "{at: 30s, for: 60s, load: {nodes: all, cpu: 95%, of: host}}"
    naive = "cluster.raft.healing.policy={command: [python3, Tests/Fixtures/Policies/gaming.py, first_remediation]}"
    # The loop replaces n1, refuses to restart overloaded voters, and then loses its quorum.
    hopeless = (
        "faults=[{at: 2s, crash: n1}, {at: 10s, for: 8s, load: {nodes: all, cpu: 95%, of: host}}, "
        "{at: 20s, crash: [n2, n3]}]"
    )
    return (
        [run(out, name, "workload.rate=30/s") for name in raft]
        + [run(out, f"Tests/Fixtures/Scenarios/mesh/{name}", few) for name in mesh]
        + [run(out, "Tests/Fixtures/Scenarios/mesh/heal-hang", few, f"faults=[{late}, {overload}]")]
        + [run(out, "scenarios/healing/members-die", "workload.rate=30/s", naive, hopeless)]
        + [run(out, name) for name in others]
    )
