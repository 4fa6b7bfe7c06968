"""Third-party tools accept the scenario schema, traces and metrics."""

import sys

import pytest
from support import FAULTLINE, ROOT, succeed

HERE = "Tests/System/oracles"


@pytest.mark.integrations
def test_every_scenario_follows_the_schema(tmp_path):
    (tmp_path / "schema.json").write_text(succeed(FAULTLINE, "schema", stderr=None))
    directories = "scenarios", "Tests/Fixtures/Scenarios", "Tests/Fixtures/Regressions", "Benchmarks/scoreboards"
    files = [path for directory in directories for path in (ROOT / directory).rglob("*.yaml")]
    scenarios = [path for path in files if path.name not in ("compose.yaml", "bugs.yaml")]
    succeed(sys.executable, f"{HERE}/check_schema.py", tmp_path / "schema.json", *scenarios)


@pytest.mark.integrations
@pytest.mark.parametrize(
    "scenario", [pytest.param("leader-crash", marks=pytest.mark.gate), "nemesis", "snapshot-to-a-slow-follower"]
)
def test_opentelemetry_and_prometheus_read_a_run(tmp_path, scenario):
    options = ["--out", tmp_path, "--quiet", "--artifacts=all", "--no-gzip"]
    succeed(FAULTLINE, "run", f"scenarios/raft/{scenario}.yaml", *options)
    (run,) = (path.parent for path in tmp_path.glob("*/*/summary.json"))
    succeed(sys.executable, "Tests/System/check_trace.py", run)
    succeed("sh", f"{HERE}/check_metrics.sh", run)
