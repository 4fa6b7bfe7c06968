"""A row of the survey finds each of these bugs. The rows have no seed, so a miss is no bad luck."""

import pytest
import surveys
from support import FAULTLINE

HEALING = "Tests/Fixtures/Scenarios/healing"
RAFT_MUTANTS = """
    D01 D06 D08 D09 D10 D11 D13 D14 D15 D17 D19 D20 D22 D23 D25 D29 D31 D32 D33 D37 D39 D40 D41b D42 D46 D46b
    """.split()
MUTANTS = [
    *surveys.of_mutants("Tests/Fixtures/Mutants/hunt.yaml", RAFT_MUTANTS),
    *surveys.of_mutants(f"{HEALING}/hunt-five-in-zones.yaml", ["L01", "L02", "L03", "L06", "L10"]),
    *surveys.of_mutants(f"{HEALING}/hunt-three.yaml", ["L12"]),
]
PLANTED = [
    "D10-vanished-leader-kept",
    "D13-commit-assigned",
    "D20-heartbeat-commit-unlimited",
    "D29-snapshot-sets-term",
]
KNOWN = """
    etcd-18089 galera-stale-read mariadb-lost-update mariadb-repeated-read nats-7564 nats-7567 postgres-g2-item
    redis-sentinel sqlite-journal zookeeper-2003 zookeeper-snapshot
    """.split()
UNSEEN = "pysyncobj-131 pysyncobj-201 raftos-25 raftos-26 raftos-27 raftos-30".split()
SERVICES = """
    apscheduler-1132 celery-8030 dify-40448 dramatiq-207 go-36026 magistrala-1681 moby-31208 node-postgres-1707
    pgbouncer-138 psycopg-509 redis-py-1305 redis-py-2624 redis-py-3034 redis-py-977 redis-rb-668 rq-1836 rq-998
    ws-759
    """.split()
REAL_PROGRAMS = [
    *surveys.of_systems("planted", PLANTED),
    *surveys.of_systems("known", KNOWN),
    *surveys.of_systems("unseen", UNSEEN),
    *surveys.of_services(SERVICES),
]


def name(survey):
    return "+".join(bug.name for bug in survey.bugs)


@pytest.mark.search
@pytest.mark.parametrize("survey", MUTANTS, ids=name)
def test_the_survey_finds_a_mutant(mutated, survey):
    assert surveys.missed_bugs(mutated, survey) == []


@pytest.mark.search
@pytest.mark.parametrize("scenario", sorted({survey.scenario for survey in MUTANTS}), ids=lambda path: path.stem)
def test_the_survey_finds_nothing_without_a_mutant(mutated, scenario):
    survey = surveys.Survey(scenario, [], [surveys.Bug("any failure", "", ".")])
    assert surveys.missed_bugs(mutated, survey) == ["any failure"]


@pytest.mark.surveys
@pytest.mark.usefixtures("example_raft")
@pytest.mark.parametrize("survey", REAL_PROGRAMS, ids=name)
def test_the_survey_finds_a_bug_of_a_real_program(survey):
    assert surveys.missed_bugs(FAULTLINE, survey) == []


@pytest.mark.gate
def test_a_survey_that_broke_off_does_not_show_that_a_bug_is_absent(monkeypatch, tmp_path):
    program = tmp_path / "faultline"
    program.write_text(f"#!/bin/sh\nexit {surveys.CRASH_CODE}\n")
    program.chmod(0o755)
    monkeypatch.setattr(surveys.scoreboard, "stored_runs", lambda *_: [(0, "pass", 0, "", "{}")])
    survey = surveys.Survey(tmp_path / "any.yaml", [], [surveys.Bug("any failure", "", ".")])
    with pytest.raises(AssertionError, match=f"exited with {surveys.CRASH_CODE}"):
        surveys.missed_bugs(program, survey)
