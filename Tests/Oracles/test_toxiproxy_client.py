"""Checks Faultline's Toxiproxy with toxiproxy-python, from the virtual environment of these tests."""

import sys

from conftest import faultline


def test_every_toxic(tmp_path):
    suite = [sys.executable, "-m", "pytest", "-q", "Tests/Suites/test_toxiproxy.py"]
    result = faultline("run", "Tests/Suites/echo.yaml", "--twice", "--out", tmp_path, "--", *suite)
    assert result.returncode == 0 and "13 passed" in result.stdout, result.stdout + result.stderr
