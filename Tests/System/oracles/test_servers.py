"""Checks the telemetry, packet captures and core dumps of real servers with third-party tools."""

import json
import pathlib
import re
import shutil
import subprocess

import pytest
from support import faultline, run, spans

pytestmark = pytest.mark.integrations
SHOP = "scenarios/servers/operations/shop.yaml"


def tool(*words):
    return subprocess.run(words, capture_output=True, text=True, check=True).stdout


def scenario(directory, server, **keys):
    cluster = {"nodes": 1, "program": "server", "server": server}
    (directory / "run.yaml").write_text(
        json.dumps(
            {"faultline": 1, "name": "run", "duration": "3s", "expect": ["safety"], "cluster": cluster} | keys
        )
    )
    directory.chmod(0o755)
    return directory / "run.yaml"


def python_server(directory, source, **server):
    """Configures a Python server that can import the packages of the test environment."""
    packages = pathlib.Path(pytest.__file__).parents[1]
    for pattern in (
        "antithesis*",
        "*cffi*",
        "pycparser*",
        "opentelemetry*",
        "google*",
        "requests*",
        "urllib3*",
        "certifi*",
        "idna*",
        "charset*",
        "typing_extensions*",
    ):
        for path in packages.glob(pattern):
            (shutil.copytree if path.is_dir() else shutil.copy)(path, directory / path.name)
    (directory / "server.py").write_text(f"{source}\nimport time\ntime.sleep(99)\n")
    return scenario(directory, {"command": "/usr/bin/python3 /scenario/server.py"} | server)


def test_the_antithesis_sdk_reports_assertions_and_gets_seeded_random_numbers(tmp_path):
    source = """
from antithesis import assertions, random
def grant(): assertions.always(False, "one owner", {"draw": str(random.get_random())})
grant()
"""
    path = python_server(tmp_path, source)
    answers = [
        faultline("run", path, "--seed", seed, "--artifacts", "none", "--format", "json") for seed in (1, 1, 2)
    ]
    assert [done.returncode for done in answers] == [1, 1, 1], answers[0].stdout
    draws = [
        re.search(r"always: one owner” in grant \(/scenario/server.py:3\), with \D*(\d+)", done.stdout)[1]
        for done in answers
    ]
    assert draws[0] == draws[1] != draws[2]


def test_the_opentelemetry_sdk_finds_the_receiver(tmp_path):
    source = """
from opentelemetry.exporter.otlp.proto.http.trace_exporter import OTLPSpanExporter
from opentelemetry.sdk.trace import TracerProvider, export
provider = TracerProvider()
provider.add_span_processor(export.BatchSpanProcessor(OTLPSpanExporter()))
with provider.get_tracer("test").start_as_current_span("compaction", attributes={"files": 3}): pass
"""
    done = faultline(
        "run", python_server(tmp_path, source, traces=True), "--out", tmp_path / "out", "--format", "json"
    )
    assert done.returncode == 0, done.stdout
    assert re.search(
        r"n1 +compaction +files=3",
        faultline("traces", json.loads(done.stdout)["artifacts"], "--name", "compaction").stdout,
    )


def test_server_spans_are_children_of_the_operation_and_promtool_reads_the_metrics(tmp_path):
    directory = run(tmp_path, "scenarios/servers/operations/shop")
    by_id = {span["spanId"]: span for span in spans(directory)}
    assert {by_id[span["parentSpanId"]]["name"] for span in by_id.values() if span["name"] == "insert"} == {"put"}
    tool("promtool", "tsdb", "create-blocks-from", "openmetrics", directory / "metrics.om", tmp_path / "data")
    assert "shop_answers_total{" in (directory / "metrics.om").read_text()


@pytest.mark.parametrize(
    "path, shown, expected",
    [
        (SHOP, "http.request", "PUT /k"),
        (SHOP, "pgsql.query", ">Q"),
        ("scenarios/servers/redis-steady.yaml", "resp", "RESP"),
    ],
)
def test_tshark_decodes_the_packets(tmp_path, path, shown, expected):
    assert faultline("export", path, "--pcap", tmp_path / "run.pcap").returncode == 0
    assert expected in tool("tshark", "-r", tmp_path / "run.pcap", "-Y", shown)


def test_gdb_finds_the_line_and_the_variables_of_a_crash(tmp_path):
    (tmp_path / "server.c").write_text(
        "#include <unistd.h>\nint read_slot(int *slots, int slot) {\n  return slots[slot];\n}\nint main() { sleep(1); return read_slot(0, 42); }\n"
    )
    tool("cc", "-g", "-o", tmp_path / "server", tmp_path / "server.c")
    done = faultline(
        "inspect", scenario(tmp_path, {"command": "/scenario/server"}), "--node", "n1", "--dump", tmp_path / "dump"
    )
    assert "read_slot" in done.stdout, done.stderr
    [core] = (tmp_path / "dump").glob("*core*")
    assert re.search(
        r"read_slot \(slots=0x0, slot=42\) at .*server.c:3",
        tool("gdb", "-batch", "-ex", "bt", tmp_path / "server", core),
    )
