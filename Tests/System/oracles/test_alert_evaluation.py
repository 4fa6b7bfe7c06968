"""Tests `faultline alerts` with promtool, using faults at known times."""

import json

import pytest
from support import faultline, succeed

pytestmark = pytest.mark.integrations
SECOND = 1e9


def evaluate(directory, rules, *options):
    """Evaluates rules on a 20 s run, sampled every second, whose leader is down from 6 s to 11 s."""
    (directory / "rules.yml").write_text(json.dumps({"groups": [{"name": "g", "rules": rules}]}, indent=1))
    done = faultline(
        "alerts", directory / "rules.yml", "scenarios/raft/leader-crash.yaml", "--format", "json", *options
    )
    done.report = json.loads(done.stdout or '{"alerts": []}')
    done.alerts = {alert["alert"]: alert for alert in done.report["alerts"]}
    return done


def test_an_alert_fires_after_its_pending_period_and_resolves_with_the_fault(tmp_path):
    rules = [{"record": "node:down", "expr": "1 - up"}, {"alert": "Down", "expr": "node:down == 1", "for": "2s"}]
    done = evaluate(tmp_path, rules, "--seeds", "1..6", "--out", tmp_path / "runs")
    assert done.returncode == 0 and done.report["faults"][0]["missed"] == 0
    assert done.alerts["Down"]["incidents"] == 6 and set(done.alerts["Down"]["median_delay_ns"].values()) == {
        2 * SECOND
    }
    [file] = tmp_path.glob("runs/*/*/alerts.json")
    [host] = json.loads((file.parent / "ledger.json").read_text())["faults"][0]["occurrences"][0]["hosts"]
    assert json.loads(file.read_text()) == [
        {"name": "Down", "instance": host, "from_ns": 8 * SECOND, "until_ns": 11 * SECOND}
    ]


def test_an_incident_shorter_than_the_pending_period_is_missed(tmp_path):
    done = evaluate(tmp_path, [{"alert": "Down", "expr": "up == 0", "for": "6s"}])
    assert done.returncode == 0 and done.report["faults"][0]["missed"] == 1


@pytest.mark.parametrize("is_list", [False, True])
def test_rules_can_be_a_kubernetes_resource_and_the_report_names_the_engine(tmp_path, is_list):
    rules = [
        {"alert": "Down", "expr": "up == 0", "for": "2s", "annotations": {"summary": "{{ $labels.job }}: down"}}
    ]
    resource = {"apiVersion": "monitoring.coreos.com/v1", "kind": "PrometheusRule", "metadata": {"name": "mine"}}
    resource["spec"] = {"groups": [{"name": "g", "partial_response_strategy": "warn", "rules": rules}]}
    (tmp_path / "resource.yml").write_text(
        json.dumps({"kind": "List", "items": [resource]} if is_list else resource)
    )
    done = faultline("alerts", tmp_path / "resource.yml", "scenarios/raft/leader-crash.yaml", "--format", "json")
    assert done.returncode == 0 and json.loads(done.stdout) == evaluate(tmp_path, rules).report, done.stderr
    assert f"version {json.loads(done.stdout)['engine'].split()[1]}" in succeed("promtool", "--version")


def test_an_alert_that_also_fires_in_the_baseline_is_a_false_positive(tmp_path):
    done = evaluate(tmp_path, [{"alert": "Clock", "expr": "vector(time()) > 7"}, {"alert": "Always", "expr": "up"}])
    assert [(alert["incidents"], alert["false_share"]["value"]) for alert in done.alerts.values()] == [
        (0, 1),
        (0, 1),
    ]
    assert done.report["faults"][0]["missed"] == 1


@pytest.mark.parametrize(
    "rule, faults, missed",
    [
        (
            {"expr": "up == 0"},
            "{at: 3s, for: 10s, disk: {nodes: n1, sync: 5ms}}, {at: 6s, for: 5s, crash: n2}",
            [1, 0],
        ),
        (
            {"expr": "min(up) == 0", "for": "2s"},
            "{at: 3s, for: 1100ms, crash: n1}, {at: 4500ms, for: 10s, crash: n2}",
            [1, 0],
        ),
        (
            {"expr": "up offset 4s == 0"},
            "{at: 3s, for: 2s, crash: n1}, {at: 6s, for: 5s, partition: halves}",
            [0, 1],
        ),
    ],
)
def test_an_alert_is_attributed_only_to_the_fault_that_caused_it(tmp_path, rule, faults, missed):
    done = evaluate(tmp_path, [rule | {"alert": "Down"}], "--set", f"faults=[{faults}]")
    assert [fault["missed"] for fault in done.report["faults"]] == missed


def test_an_alert_can_depend_on_another(tmp_path):
    rules = [
        {"alert": "A", "expr": "min_over_time(up[9s]) == 0", "for": "10s"},
        {
            "alert": "B",
            "expr": 'ALERTS{alertname="A", alertstate="firing"} and ignoring (alertname, alertstate) up',
        },
    ]
    assert [alert["incidents"] for alert in evaluate(tmp_path, rules).alerts.values()] == [1, 1]


def test_a_metric_beyond_the_series_limit_is_not_evaluated(tmp_path):
    assert (
        evaluate(tmp_path, [{"alert": "Down", "expr": "up == 0"}], "--set", "telemetry.series_limit=1").returncode
        == 2
    )


def test_a_process_that_is_down_is_not_scraped(tmp_path):
    rules = [
        {"alert": "NoLeader", "expr": "faultline_raft_has_leader == 0", "for": "2s"},
        {"alert": "Few", "expr": "count(faultline_raft_term) < 5"},
    ]
    assert [alert["incidents"] for alert in evaluate(tmp_path, rules).alerts.values()] == [0, 1]


def test_shortening_divides_windows_offsets_and_pending_periods(tmp_path):
    done = evaluate(
        tmp_path, [{"alert": "Down", "expr": "max_over_time(up[50s] offset 2m) == 0", "for": "1m"}], "--shorten", 60
    )
    assert done.alerts["Down"]["median_delay_ns"]["value"] == 3.5 * SECOND


def test_a_rule_that_could_not_fire_is_not_evaluated(tmp_path):
    reasons = {
        "the metric faultline_raft_has_leeder does not exist": {"expr": "faultline_raft_has_leeder == 0"},
        'no run has a series for up{job="etcd"}': {"expr": 'up{job="etcd"} == 0'},
        "no run has a series for faultline_crdt_changes": {"expr": "faultline_crdt_changes == 0"},
        "the rule waits for 5m": {"expr": "up == 0", "for": "5m"},
        "the rule waits for 1h": {"expr": "up offset 1h == 0"},
        'no run has a series for r{job="etdc"}': {"expr": 'r{job="etdc"} == 0'},
        "the rule's window of 500ms": {"expr": "rate(faultline_messages_sent_total[500ms]) > 0"},
    }
    done = evaluate(
        tmp_path,
        [{"record": "r", "expr": "up"}]
        + [rule | {"alert": f"A{number}"} for number, rule in enumerate(reasons.values())],
    )
    assert done.returncode == 2
    for reason, alert in zip(reasons, done.alerts.values(), strict=True):
        assert alert["not_judged"].startswith(reason)


def test_invalid_rules_report_the_prometheus_error(tmp_path):
    for expression, words in ("rate(up[1m]) by (job)", "parse error"), ("up + on (job) up", "duplicate series"):
        done = evaluate(tmp_path, [{"alert": "Bad", "expr": expression}])
        assert done.returncode == 65 and words in done.stderr and done.stderr.count("\n") == 1
