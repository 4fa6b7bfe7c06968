"""Checks Faultline's telemetry and integrations with third-party tools.

    python3 -m venv venv && venv/bin/pip install -r Tests/requirements.txt
    venv/bin/pytest Tests/Oracles

Requires the Debian packages prometheus, prometheus-alertmanager, curl, gdb, jq and tshark, and the packages that
scenarios/servers/operations/shop.yaml requires.
"""

import json
import os
import pathlib
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
FAULTLINE = os.environ.get("FAULTLINE", str(ROOT / "faultline"))
# Only the launcher has the verb `lab`.
LAUNCHER = str(ROOT / "faultline")


def faultline(*arguments, env={}, input=None, program=FAULTLINE):
    command = [program, *map(str, arguments)]
    return subprocess.run(
        command, cwd=ROOT, env=os.environ | env, input=input, capture_output=True, text=True, timeout=900
    )


def run(out, scenario, *settings, env={}):
    """Runs a scenario and returns its output directory, regardless of the verdict."""
    options = [word for setting in settings for word in ("--set", setting)]
    done = faultline(
        "run",
        f"{scenario}.yaml",
        "--out",
        out,
        "--no-report",
        "--no-gzip",
        "--format",
        "json",
        *options,
        env=env,
    )
    assert done.returncode in (0, 1, 2), done.stderr
    return pathlib.Path(json.loads(done.stdout)["artifacts"])


def lines(path):
    return [json.loads(line) for line in path.read_text().splitlines()]


def spans(directory):
    return [
        span
        for line in lines(directory / "trace.otlp.jsonl")
        for span in line["resourceSpans"][0]["scopeSpans"][0]["spans"]
    ]


@pytest.fixture(scope="session")
def runs(tmp_path_factory):
    """Runs that together have every span and every metric, and fire every included alert."""
    out = tmp_path_factory.mktemp("runs")
    examples = ["nemesis", "replace-a-node", "snapshot-to-a-slow-follower", "dialling-again"]
    raft = [f"scenarios/raft/{name}" for name in examples] + ["Tests/Scenarios/raft/slow-disk-on-the-leader"]
    mesh = ["heal-hang", "heal-leak", "heal-lossy-link", "heal-lossy-node", "heal-registry-loss", "partition"]
    mesh += ["heal-upstream", "heal-cache", "heal-scale"]
    others = [
        "scenarios/failing/leader-answers-by-itself",
        "scenarios/crdt/partition-and-heal",
        "Tests/Scenarios/identity/foreign-authority",
    ]
    few = "telemetry={interval: 5s, sampler: {parent_based: {root: {by_name: {mape_k.incident: always_on, others: {ratio: 1%}}}}}}"
    late, overload = "{at: 10s, for: 8s, pause: all}", "{at: 30s, for: 60s, load: {nodes: all, cpu: 95%, of: host}}"
    naive = "cluster.raft.healing.policy={command: [python3, Tests/Policies/gaming.py, first_remediation]}"
    # The loop replaces n1, refuses to restart overloaded voters, and then loses its quorum.
    hopeless = (
        "faults=[{at: 2s, crash: n1}, {at: 10s, for: 8s, load: {nodes: all, cpu: 95%, of: host}}, "
        "{at: 20s, crash: [n2, n3]}]"
    )
    return (
        [run(out, name, "workload.rate=30/s") for name in raft]
        + [run(out, f"Tests/Scenarios/mesh/{name}", few) for name in mesh]
        + [run(out, "Tests/Scenarios/mesh/heal-hang", few, f"faults=[{late}, {overload}]")]
        + [run(out, "scenarios/healing/members-die", "workload.rate=30/s", naive, hopeless)]
        + [run(out, name) for name in others]
    )
