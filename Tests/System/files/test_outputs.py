"""Faultline replaces or deletes only what it wrote, and only if nobody has changed it since."""

import json
import sqlite3

import pytest
from projects import TINY

pytestmark = pytest.mark.gate
QUICK = "--jobs 1 --quiet"
HUNT = f"hunt stale.yaml {QUICK} --shrink 1ms --out hunt"
BASELINE = f"compare tiny.yaml --baseline duration=2s --seeds 1..2 {QUICK} --out pairs --report NOTES.md"


def verdicts(project):
    return sorted(json.loads(path.read_text())["verdict"] for path in project.path.rglob("summary.json"))


def test_a_forgotten_junit_name_does_not_replace_a_scenario(project):
    project.rejects("run --junit tiny.yaml stale.yaml", "tiny.yaml", "not replaced")


def test_an_output_does_not_replace_another_kind_of_output_or_an_input(project):
    project.run(f"shrink stale.yaml --for 1ms {QUICK} --out small.yaml")
    project.rejects("run --junit small.yaml tiny.yaml", "small.yaml", "another kind")
    project.rejects(f"shrink small.yaml --for 1ms {QUICK} --out small.yaml", "small.yaml", "an input")


def test_a_first_sweep_leaves_the_directory_of_the_user_alone(project):
    project.write("failures/stale/notes.txt", "my notes")
    project.write("report.html", "my report")
    before = project.files()
    project.run(f"sweep stale.yaml {QUICK} --out .", exits=1)
    assert before.items() <= project.files().items()
    assert project.one("failures/stale/60-*/report.html")


@pytest.mark.parametrize("name", ["summary.md", "report.json", "report.html", "findings.yaml", "finding-1.yaml"])
def test_a_hunt_names_a_collision_before_it_starts(project, name):
    project.write(f"hunt/{name}", "# mine\n" + TINY)
    project.rejects(f"{HUNT} --runs 1", f"hunt/{name}")


def test_a_hunt_keeps_what_was_added_to_a_finding(project):
    project.run(f"{HUNT} --runs 100 --fail-fast", exits=1)
    run = project.one("hunt/finding-1/stale/*")
    project.run(f"shrink {run} --for 1ms {QUICK}")
    (run / "notes.txt").write_text("my notes")
    project.run(f"{HUNT} --runs 0", exits=1)
    project.run(f"{HUNT} --runs 0 --fresh", exits=2)
    assert {"notes.txt", "smallest.yaml", "tape.jsonl"} <= {path.name for path in run.iterdir()}
    assert not (project / "hunt/finding-1.yaml").exists()


def test_starting_over_does_not_delete_a_database_of_the_user(project):
    (project / "out").mkdir()
    with sqlite3.connect(project / "out/results.sqlite") as database:
        database.executescript("PRAGMA journal_mode = WAL; CREATE TABLE mine (x)")
    database.close()
    for option in ("", "--fresh"):
        project.rejects(f"sweep tiny.yaml {QUICK} --out out {option}", "not a Faultline database")


def test_dashboards_do_not_replace_a_configuration(project):
    project.write("monitoring/prometheus.yml", "# written by hand\n")
    project.rejects("export --dashboards monitoring", "prometheus.yml")


def test_generated_scenarios_replace_only_generated_ones(project):
    project.write("score/scenarios/mine.yaml", TINY)
    project.run("score --generate --seeds 1..1 --quiet --out score")
    first = {path.name for path in project.path.glob("score/scenarios/*.yaml")}
    project.run("score --generate --seeds 2..2 --quiet --out score")
    assert first & {path.name for path in project.path.glob("score/scenarios/*.yaml")} == {"mine.yaml"}


def test_a_table_goes_only_between_markers(project):
    project.write("NOTES.md", "written by hand\n")
    project.rejects(BASELINE, "NOTES.md", "<!-- begin table -->")
    head, tail = b"M\xfcller\r\n<!-- begin table -->\r\n", b"<!-- end table -->\r\nthe end"
    project.write("NOTES.md", head + b"old\r\n" + tail)
    project.run(BASELINE)
    page = (project / "NOTES.md").read_bytes()
    assert page.startswith(head) and page.endswith(tail) and b"| tiny |" in page and b"old" not in page
    assert b"\n" not in page.replace(b"\r\n", b"")


def test_an_interrupted_log_stays_until_its_seed_runs_again(project):
    project.write("server.sh", "echo started\nwhile :; do sleep 0.001; done\n")
    log = "results/runs/server/1-unfinished/output.log"
    interrupt = f"until [ -s {log} ]; do sleep 0.05; done; kill -TERM $!; wait $!"
    project.run(f"run server.yaml --quiet --set duration=100h & {interrupt}", exits=130)
    assert "started" in (project / log).read_text()
    project.run("run server.yaml --quiet --no-report --set duration=10ms")
    assert not (project / log).exists()


def test_a_report_can_go_to_redirected_standard_output(project):
    project.write("log", "earlier\n")
    project.run(f"run tiny.yaml {QUICK} --artifacts none --junit /dev/stdout >>log")
    log = (project / "log").read_text()
    assert log.startswith("earlier\n<?xml") and log.count("<testsuites") == 1


def test_a_pass_does_not_replace_a_failure_with_the_same_digest(project):
    for _ in range(2):
        project.run(f"run tiny.yaml {QUICK} --set 'expect=[{{measure: operations_ok, at_least: 1000}}]'", exits=1)
        project.run(f"run tiny.yaml {QUICK}")
    assert verdicts(project) == ["pass", "violation"]


def test_a_run_replaces_one_with_less_evidence_but_not_one_with_more(project):
    brief = f"run tiny.yaml {QUICK} --no-report --no-trace"
    project.run(brief)
    project.run(f"run tiny.yaml {QUICK}")
    full = project.files("results")
    run = project.one("results/runs/tiny/*")
    assert (run / "trace.otlp.jsonl").stat().st_size and (run / "report.html").exists()
    assert json.loads(project.run(f"{brief} --format json").stdout)["artifacts"].endswith(run.name)
    assert project.files("results") == full


def test_a_partial_report_does_not_replace_a_complete_one(project):
    project.run("run server.yaml --quiet")
    run = project.one("results/runs/server/*")
    project.run(f"report {run} --quiet --out page.html")
    complete = (run / "report.html").read_bytes()
    project.write("server.sh", "echo second version\nexec sleep 100\n")
    for _ in range(2):
        assert "report-partial.html" in project.run(f"report {run}").stderr
    assert (run / "report.html").read_bytes() == complete
    assert "could not be replayed" in (run / "report-partial.html").read_text()
    project.rejects(f"report {run} --quiet --out page.html", "page.html", "complete")


def test_outputs_without_a_manifest_are_set_aside(project):
    project.copy_stored("0.3.0")
    edited = (project / "hunts/stale/finding-1.yaml").read_bytes() + b"# my edit\n"
    project.write("hunts/stale/finding-1.yaml", edited)
    done = project.run(f"hunt inputs/stale.yaml --runs 1 {QUICK} --shrink 1ms --out hunts/stale", exits=1)
    assert done.stderr.count("hunts/stale/.faultline-replaced") == 1
    assert (project / "hunts/stale/.faultline-replaced/finding-1.yaml").read_bytes() == edited
    project.run("run hunts/stale/finding-1.yaml --quiet --artifacts none", exits=1)


def test_a_run_without_a_manifest_is_never_replaced(project):
    project.copy_stored("0.3.0")
    before = project.files("runs")
    project.run(f"run inputs/stale.yaml {QUICK} --out runs", exits=1)
    assert before.items() <= project.files("runs").items()
