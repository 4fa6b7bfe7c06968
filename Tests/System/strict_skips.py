"""A pytest plugin that turns skips into failures if FAULTLINE_CI=1, except for tests marked `expected_skip`."""

import os

import pytest


def pytest_configure(config):
    config.addinivalue_line("markers", "expected_skip: the test may be skipped in CI")


def fail_if_skipped(report):
    if report.skipped and not hasattr(report, "wasxfail") and os.environ.get("FAULTLINE_CI") == "1":
        report.outcome = "failed"
        report.longrepr = f"unexpected skip in CI: {report.longrepr[-1]}"
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item):
    report = yield
    return report if item.get_closest_marker("expected_skip") else fail_if_skipped(report)


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report():
    return fail_if_skipped((yield))
