"""The data that the first release wrote still opens. Tests/Fixtures/Stored/README.md describes the checks."""

import pytest
from projects import STORED
from support import LIVE, ROOT, succeed


@pytest.mark.integrations
def test_runs_and_stores_open(executable):
    succeed(STORED / "check.sh", executable)


@pytest.mark.live
def test_live_data_opens_too(executable):
    succeed(*LIVE, "--version")
    live = LIVE[0] if len(LIVE) == 1 else ROOT / ".build-live/debug/faultline-live"
    assert "skip " not in succeed(STORED / "check.sh", executable, live)
