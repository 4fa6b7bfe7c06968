"""Checks dashboards, rules and routing against run artifacts with Prometheus, amtool and the Grafana SDK."""

import json
import math
import os
import re
import socket
import subprocess
import time
import urllib.parse
import urllib.request

import check_trace
import pytest
from grafana_foundation_sdk.cog.encoder import JSONEncoder
from grafana_foundation_sdk.cog.plugins import register_default_plugins
from grafana_foundation_sdk.models.dashboard import Dashboard
from prometheus_client.openmetrics.parser import text_string_to_metric_families
from ruamel.yaml import YAML
from support import ROOT, faultline, spans

pytestmark = pytest.mark.integrations
START = 946684800
DASHBOARDS = ["overview", "raft", "healing", "mesh", "crdt", "identity", "comparison"]


def tool(*words, input=None):
    done = subprocess.run(words, input=input, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def documented(mark):
    """Returns the names in a generated documentation table. Tests/System/live covers the names for live nodes."""
    table = (ROOT / "docs/reference/telemetry.md").read_text().split(f"<!-- {mark} -->")[1].split("\n\n")[0]
    return set(re.findall(r"^\| `([^`]+)`(?!.*Live nodes only)", table, re.M))


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    out = tmp_path_factory.mktemp("monitoring")
    assert faultline("export", "--dashboards", out).returncode == 0
    return out


@pytest.fixture(scope="module")
def rules(files):
    return YAML().load(files / "rules.yml")["groups"][0]["rules"]


@pytest.fixture(scope="module")
def query(runs, tmp_path_factory):
    """Queries a Prometheus server loaded with all runs, and returns the series with at least one numeric sample.

    If VICTORIA_METRICS is the path of a VictoriaMetrics executable, that server is used instead, loaded over OTLP.
    """
    data, victoria, start = tmp_path_factory.mktemp("data"), os.environ.get("VICTORIA_METRICS"), START
    for directory in [] if victoria else runs:
        tool("promtool", "tsdb", "create-blocks-from", "openmetrics", directory / "metrics.om", data)
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = f"127.0.0.1:{free.getsockname()[1]}"

    def query(expression, **variables):
        variables = {"scenario": ".*", "run": ".*", "node": ".*", "window": "10s", "__range": "10m"} | variables
        form = {
            "query": re.sub(r"\$(\w+)", lambda name: variables[name[1]], expression),
            "start": start,
            "end": start + 300,
            "step": 1,
        }
        with urllib.request.urlopen(
            f"http://{address}/api/v1/query_range", urllib.parse.urlencode(form).encode()
        ) as answer:
            return [
                series
                for series in json.load(answer)["data"]["result"]
                if any(math.isfinite(float(v)) for _, v in series["values"])
            ]

    words = [
        "prometheus",
        "--config.file=/dev/null",
        f"--storage.tsdb.path={data}",
        "--storage.tsdb.retention.time=100y",
        f"--web.listen-address={address}",
    ]
    if victoria:
        words = [victoria, f"-storageDataPath={data}", f"-httpListenAddr={address}"]
    with subprocess.Popen(["timeout", "900", *words], stderr=subprocess.DEVNULL) as server:
        while server.poll() is None:
            try:
                query("vector(1)")
                break
            except OSError:
                time.sleep(0.1)
        if victoria:
            options = [
                "--otlp",
                f"http://{address}/opentelemetry",
                "--only",
                "metrics",
                "--encoding",
                "protobuf",
                "--shift-to-now",
            ]
            done = faultline("export", *runs, *options)
            assert done.returncode == 0, done.stderr
            start = int(re.search(r"from=(\d+)", done.stdout)[1]) / 1000
            urllib.request.urlopen(f"http://{address}/internal/force_flush").close()
        yield query
        server.terminate()


def dashboard(files, name):
    return json.loads((files / f"dashboards/{name}.json").read_text())


@pytest.mark.parametrize("name", DASHBOARDS)
def test_every_expression_has_data_and_every_variable_filters(files, query, name):
    board = dashboard(files, name)
    targets = [target for panel in board["panels"] for target in panel["targets"] if "expr" in target] + board[
        "annotations"
    ]["list"]
    for target in targets:
        found = query(target["expr"])
        assert found, target["expr"]
        for label in re.findall(r"{{(\w+)}}", target.get("legendFormat", "") + target.get("titleFormat", "")):
            assert label in found[0]["metric"], target["expr"]
        for variable in ["scenario", "run"] + ["node"] * ("$node" in target["expr"]):
            assert not query(target["expr"], **{variable: "nothing"}), target["expr"]
    variables = board["templating"]["list"]
    assert {each["name"] for each in variables} == set(re.findall(r"\${?([a-z]+)", json.dumps(board["panels"])))
    for variable in (each for each in variables if each["type"] == "query"):
        selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]).groups()
        assert len(query(f"count by ({label}) ({selector})")) > 1


@pytest.mark.parametrize("name", DASHBOARDS)
def test_the_grafana_sdk_recognizes_every_key(files, name):
    def lost(ours, theirs):
        if isinstance(ours, dict):
            return {
                name
                for key, value in ours.items()
                for name in (lost(value, theirs[key]) if key in theirs else [key])
            }
        return set().union(*map(lost, ours, theirs)) if isinstance(ours, list) else set()

    register_default_plugins()
    board = dashboard(files, name)
    # The models lack the keys that the Prometheus data source adds to annotations.
    assert lost(board, json.loads(JSONEncoder().encode(Dashboard.from_json(board)))) == {"step", "titleFormat"}


def test_every_rule_has_data_and_every_alert_fires_in_some_runs_only(rules, query, runs):
    records = {rule["record"]: rule["expr"] for rule in rules if "record" in rule}
    assert [name for name, expression in records.items() if not query(expression)] == []
    firing = {
        rule["alert"]: len(query(re.sub(r"run:\S+", lambda name: f"({records[name[0]]})", rule["expr"])))
        for rule in rules
        if "alert" in rule
    }
    assert [name for name, count in firing.items() if not 0 < count < len(runs)] == []


def test_every_alert_passes_a_firing_and_a_silent_case(files, rules):
    tool("promtool", "check", "config", files / "prometheus.yml")
    tool("promtool", "test", "rules", files / "rules_test.yml")
    cases = [test["alert_rule_test"][0] for test in YAML().load(files / "rules_test.yml")["tests"]]
    assert {(case["alertname"], len(case["exp_alerts"])) for case in cases} == {
        (rule["alert"], n) for rule in rules if "alert" in rule for n in (0, 1)
    }


def test_every_alert_reaches_the_receiver_for_its_severity(files, rules):
    tool("amtool", "check-config", files / "alertmanager.yml")
    for rule in (each for each in rules if "alert" in each):
        severity = rule["labels"]["severity"]
        receiver = tool(
            "amtool",
            "config",
            "routes",
            "test",
            f"--config.file={files}/alertmanager.yml",
            f"alertname={rule['alert']}",
            f"severity={severity}",
        )
        assert receiver.strip() == {"critical": "pager", "warning": "tickets"}[severity]


def scrape(directory):
    """The lines of metrics.om with the samples of the fifth second."""
    return [
        line
        for line in (directory / "metrics.om").read_text().splitlines()
        if line[0] == "#" or line.split(" # ")[0].endswith(f" {START + 5}")
    ]


def test_every_metric_is_recorded_and_follows_the_conventions(runs, query):
    for name in documented("metrics"):
        assert query(f'max({{__name__=~"{name}(_sum)?"}}) > 0'), name
    # promtool lints the older text format, in which a counter's family has the suffix.
    for directory in runs:
        text = "".join(line.split(f" {START + 5}")[0] + "\n" for line in scrape(directory))
        counters = "|".join(re.findall(r"# TYPE (\w+) counter", text))
        assert text.count("\nfaultline_") > 100
        tool("promtool", "check", "metrics", input=re.sub(rf"(# \w+ (?:{counters})) ", r"\1_total ", text))


def test_the_openmetrics_reference_parser_accepts_exemplars(runs):
    # This parser reads only one sample of a histogram correctly, as in a scrape.
    families = list(text_string_to_metric_families("\n".join(scrape(runs[0])) + "\n"))
    exemplars = {
        sample.exemplar.labels["trace_id"] for family in families for sample in family.samples if sample.exemplar
    }
    assert exemplars and exemplars <= {span["traceId"] for span in spans(runs[0])}


def test_counters_end_at_the_totals_of_the_summary(runs, query):
    summary = json.loads((runs[0] / "summary.json").read_text())

    def total(name):
        return int(query(f'sum(faultline_{name}{{scenario="{summary["scenario"]}"}})')[0]["values"][-1][1])

    assert total("messages_sent_total") == summary["messages"]["sent"]
    assert total("messages_dropped_total") == summary["messages"]["dropped"]
    assert total("client_operation_duration_seconds_count") == summary["operations"]["ok"]


def test_every_span_is_recorded_and_traces_are_complete(runs):
    assert check_trace.main(list(map(str, runs))) == 0
    assert {
        span["name"] if "." in span["name"] else "operation" for directory in runs for span in spans(directory)
    } == documented("spans")
