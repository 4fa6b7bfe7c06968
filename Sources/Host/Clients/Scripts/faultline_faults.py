"""Lets tests start and stop faults, and is the pytest plugin that reports their results.

See docs/how-to/tests.md. PYTEST_DONT_REWRITE saves time in every run.
"""

import json
import os
import re
import sys

# Tests may patch the `socket` module, but hardly the C module below it.
from _socket import socket as _Socket

_HOST, _PORT = os.environ.get("FAULTLINE_API", "127.0.0.1:8470").rpartition("/")[2].split(":")


class FaultError(Exception):
    """The fault is invalid or has no target, or a node did not recover from it."""


def _request(method, path, value=None):
    __tracebackhide__ = True
    body = b"" if value is None else json.dumps(value, ensure_ascii=False).encode(errors="replace")
    connection = _Socket()
    try:
        connection.settimeout(None)
        connection.connect((_HOST, int(_PORT)))
        connection.sendall(f"{method} {path} HTTP/1.0\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body)
        response = b"".join(iter(lambda: connection.recv(65536), b"")).decode()
    finally:
        connection.close()
    head, _, text = response.partition("\r\n\r\n")
    if not head.startswith("HTTP/1.1 2"):
        raise FaultError(text.strip())
    return json.loads(text) if text else None


def _duration(time):
    """Accepts seconds, a timedelta, or a string such as "500ms"."""
    seconds = time.total_seconds() if hasattr(time, "total_seconds") else time
    return seconds if seconds is None or isinstance(seconds, str) else f"{round(seconds * 1e6)}us"


def _given(**settings):
    return {key: value for key, value in settings.items() if value is not None}


class Fault:
    """A fault that is in effect. It lasts until `stop`, the end of its `with` block, or the end of the test."""

    def __init__(self, number):
        self.id = number

    def stop(self):
        """Ends the fault, and waits until the nodes that it took down are ready."""
        __tracebackhide__ = True
        _request("DELETE", f"/faults/{self.id}")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        __tracebackhide__ = True
        self.stop()


class Faults:
    """Starts faults. A `node` is the name of a node, a role or a Compose service, or a list of names.

    The name "tests" stands for the host on which the tests run. Each method returns a `Fault`.
    """

    def __init__(self):
        self._names = _request("GET", "/nodes")

    def _hosts(self, node):
        names = [node] if isinstance(node, str) else node
        return list(dict.fromkeys(host for name in names for host in self._names.get(name, [name])))

    def _selector(self, node):
        hosts = self._hosts(node)
        return hosts[0] if len(hosts) == 1 else hosts

    def _others(self, node):
        own = self._hosts(node)
        return [host for host in self._hosts(self._names) if host not in own]

    def start(self, fault):
        """Starts any fault, written as in a scenario: `{"clock": {"nodes": "db", "step": "1h"}}`."""
        __tracebackhide__ = True
        return Fault(_request("POST", "/faults", fault)["id"])

    def _on(self, kind, node, **settings):
        __tracebackhide__ = True
        return self.start({kind: _given(nodes=self._selector(node), **settings)})

    def stop_all(self):
        """Ends all faults of the test."""
        __tracebackhide__ = True
        _request("DELETE", "/faults")

    def partition(self, node, *others):
        """Drops all packets between the arguments. A single argument is separated from everything else."""
        __tracebackhide__ = True
        groups = [self._hosts(group) for group in (node, *(others or [self._others(node)]))]
        return self.start({"partition": {"groups": groups}})

    def latency(self, node, delay, to=None):
        """Delays the packets that `node` sends, by default to all other hosts."""
        __tracebackhide__ = True
        receivers = self._selector(to or self._others(node))
        return self.start({"latency": {"from": self._selector(node), "to": receivers, "add": _duration(delay)}})

    def crash(self, node):
        """Kills the node's processes. It restarts when the fault ends."""
        __tracebackhide__ = True
        return self.start({"crash": self._selector(node)})

    def power_loss(self, node):
        """Like `crash`, but unsynced data may be lost, and peers do not learn that their connections are gone."""
        __tracebackhide__ = True
        return self.start({"power": self._selector(node)})

    def new_address(self, node):
        """Like `crash`, but the node comes back with another IP address."""
        __tracebackhide__ = True
        return self.start({"new_address": self._selector(node)})

    def pause(self, node):
        """Freezes the node's processes."""
        __tracebackhide__ = True
        return self.start({"pause": self._selector(node)})

    def stop(self, node, signal=None, within=None):
        """Stops the node with SIGTERM, and returns once it has exited. It restarts when the fault ends."""
        __tracebackhide__ = True
        return self._on("stop", node, signal=signal, within=_duration(within))

    def forget(self, node, port=None, idle=None, reset=None):
        """Silences the node's open connections for good, or with `idle` those that are unused for that long."""
        __tracebackhide__ = True
        return self._on("forget", node, port=port, idle=_duration(idle), reset=reset)

    def block(self, node, port, reset=None):
        """Drops the packets of one port of the node, or rejects them with `reset`."""
        __tracebackhide__ = True
        return self._on("block", node, port=port, reset=reset)

    def cut(self, node, after, port=None, of=None):
        """Resets each connection to the node after this many bytes of "responses" or "requests"."""
        __tracebackhide__ = True
        return self._on("cut", node, after=after, port=port, of=of)

    def lose_response(self, node, request=None, port=None, times=None, reset=None, close=None, status=None):
        """Lets the node execute the next request that matches a regular expression, but drops its response."""
        __tracebackhide__ = True
        return self._on("lose_response", node, request=request, port=port, times=times, reset=reset, close=close, status=status)

    def lose_request(self, node, request=None, port=None, times=None, reset=None, status=None):
        """Drops the next request that matches a regular expression before the node receives it."""
        __tracebackhide__ = True
        return self._on("lose_request", node, request=request, port=port, times=times, reset=reset, status=status)

    def dns(self, node, lookups="fail", delay=None):
        """Makes the node's name lookups "fail", "time_out", or be "not_found", "slow" or "stale"."""
        __tracebackhide__ = True
        return self._on("dns", node, lookups=lookups, delay=_duration(delay))


class _Reporter:
    """Reports each test after its setup, call and teardown."""

    def __init__(self):
        self.results = {}
        self.has_tests = False
        self.called = set()
        self.uncollected = []

    def pytest_runtest_logstart(self, nodeid):
        self.has_tests = True
        _request("POST", "/tests", {"name": nodeid, "status": "started"})

    def pytest_runtest_logreport(self, report):
        if report.when == "call":
            self.called.add(report.nodeid)
        # A plugin that repeats a failed test reports the earlier attempts with another outcome.
        if report.outcome in ("failed", "skipped") and self.results.get(report.nodeid, ("",))[0] != "failed":
            self.results[report.nodeid] = report.outcome, self.reason(report)

    def pytest_runtest_logfinish(self, nodeid):
        # After Ctrl-C or `pytest.exit`, this hook is not called, and the test stays unfinished.
        status, message = self.results.pop(nodeid, ("passed", "") if nodeid in self.called else ("skipped", "not run"))
        _request("POST", "/tests", {"name": nodeid, "status": status, "message": message})

    def pytest_collectreport(self, report):
        if not report.passed:
            self.uncollected.append({"name": report.nodeid, "status": report.outcome, "message": self.reason(report)})

    def pytest_sessionfinish(self, exitstatus):
        # If a missing module has kept all tests from running, the installation is to blame, and no test.
        if self.has_tests or not any("ModuleNotFoundError" in each["message"] for each in self.uncollected):
            for result in self.uncollected:
                _request("POST", "/tests", result)
        # 5 is `ExitCode.NO_TESTS_COLLECTED`, which pytest 4 lacks.
        if not self.has_tests and exitstatus in (0, 5):
            _request("POST", "/tests", {"name": "pytest", "status": "skipped", "message": "no test was selected"})

    @staticmethod
    def reason(report):
        if hasattr(report, "wasxfail"):
            return f"expected to fail: {report.wasxfail}".rstrip(": ")
        if isinstance(report.longrepr, tuple):
            return report.longrepr[2].split("Skipped: ", 1)[-1]
        crash = getattr(report.longrepr, "reprcrash", None)
        lines = (crash.message.splitlines()[:1] if crash else report.longreprtext.splitlines()[-1:]) or [""]
        place = f" ({os.path.basename(crash.path)}:{crash.lineno})" if crash and crash.path != __file__ else ""
        return re.sub("^E ", "", lines[0].replace(f"{__name__}.", "")).strip() + place


if "pytest" in sys.modules:
    import pytest

    def pytest_plugin_registered(manager):
        # The wheel's plugin would collect scenarios as tests.
        manager.set_blocked("faultline")

    def pytest_configure(config):
        # The controller of pytest-xdist reports for its workers. A pytest that a test starts is part of that test.
        if not hasattr(config, "workerinput") and "PYTEST_CURRENT_TEST" not in os.environ:
            config.pluginmanager.register(_Reporter())

    @pytest.fixture
    def faults():
        """Starts faults in the simulated cluster. They end with the test."""
        return Faults()
