"""Checks Faultline's Toxiproxy with toxiproxy-python, from the virtual environment of these tests."""

import sys

import pytest
from support import faultline

pytestmark = pytest.mark.integrations


def test_every_toxic(tmp_path):
    suite = [sys.executable, "-m", "pytest", "-q", "Tests/Fixtures/Suites/test_toxiproxy.py"]
    result = faultline("run", "Tests/Fixtures/Suites/echo.yaml", "--twice", "--out", tmp_path, "--", *suite)
    assert result.returncode == 0 and "13 passed" in result.stdout, result.stdout + result.stderr
