"""Tries the query engine of Debian unstable. Debian builds Prometheus without its OTLP receiver."""

import json
import os

import pytest
from support import faultline, succeed

pytestmark = pytest.mark.integrations
PROGRAMS = "/opt/prometheus-sid/usr/bin"


@pytest.fixture(scope="module", autouse=True)
def install():
    if not os.path.isdir(PROGRAMS):
        succeed("sh", "scripts/lib/unpack_debian.sh", "sid", "/opt/prometheus-sid", "promtool")


def test_the_example_of_alerts_does_not_depend_on_the_major_version():
    command = ["alerts", "scenarios/alerts/etcd.rules", "scenarios/alerts/short-outage.yaml", "--format=json"]
    older = json.loads(faultline(*command).stdout)
    newer = json.loads(faultline(*command, env={"PATH": f"{PROGRAMS}:{os.environ['PATH']}"}).stdout)
    assert older.pop("engine") != newer.pop("engine") and older == newer
