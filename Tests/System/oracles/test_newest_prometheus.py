"""Tries the Prometheus of Debian unstable, which has an OTLP receiver and a newer query engine."""

import json
import os
import socket
import subprocess
import time
import urllib.request

import pytest
from support import call, faultline, run, succeed

pytestmark = pytest.mark.integrations
PROGRAMS = "/opt/prometheus-sid/usr/bin"


@pytest.fixture(scope="module", autouse=True)
def install():
    if not os.path.isdir(PROGRAMS):
        succeed("sh", "scripts/lib/unpack_debian.sh", "sid", "/opt/prometheus-sid", "prometheus", "promtool")


@pytest.fixture
def prometheus(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"
    (tmp_path / "empty.yml").write_text("{}")
    options = [f"--config.file={tmp_path}/empty.yml", f"--storage.tsdb.path={tmp_path}/data"]
    options += [f"--web.listen-address={address}", "--web.enable-otlp-receiver"]
    with subprocess.Popen(
        ["timeout", "300", f"{PROGRAMS}/prometheus", *options], stderr=subprocess.DEVNULL
    ) as server:
        while call("curl", "--fail", "--noproxy", "*", f"{address}/-/ready").returncode and server.poll() is None:
            time.sleep(0.1)
        yield f"http://{address}/api/v1"
        server.terminate()


def test_a_default_prometheus_accepts_all_metrics(prometheus, tmp_path):
    # Prometheus rejects samples that are an hour older than its newest one.
    settings = ["duration=100m", "workload.rate=1/s", "telemetry.interval=2m"]
    directories = [run(tmp_path, "scenarios/alerts/calm", f"seed={seed}", *settings) for seed in (1, 2)]
    done = faultline("export", *directories, "--otlp", f"{prometheus}/otlp", "--only=metrics", "--shift-to-now")
    assert done.returncode == 0, done.stderr
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    series = json.load(opener.open(f"{prometheus}/query?query=faultline_raft_commit_index[2h]"))["data"]["result"]
    assert [len(each["values"]) for each in series] == [51] * 6


def test_the_example_of_alerts_does_not_depend_on_the_major_version():
    command = ["alerts", "scenarios/alerts/etcd.rules", "scenarios/alerts/short-outage.yaml", "--format=json"]
    older = json.loads(faultline(*command).stdout)
    newer = json.loads(faultline(*command, env={"PATH": f"{PROGRAMS}:{os.environ['PATH']}"}).stdout)
    assert older.pop("engine") != newer.pop("engine") and older == newer
