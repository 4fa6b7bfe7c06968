"""Tests that the scenario runner, the pytest plugins and the CI scripts fail when they should."""

import os
import subprocess
import sys

import pytest
from ruamel.yaml import YAML
from scenarios import Expectation, expectation, find_problem, install_commands
from support import ROOT, call, succeed

pytestmark = pytest.mark.gate
STALE_READ = Expectation("violation", "linearizable", "stale")


def summary(seed=1, digest="a", **violated):
    checks = [{"name": name, "verdict": "violated", "detail": detail} for name, detail in violated.items()]
    verdict = "violation" if violated else "pass"
    return {"seed": seed, "digest": digest, "verdict": verdict, "expectations": checks, "violations": []}


@pytest.mark.parametrize(
    "violated", [{}, {"recovers": "stale"}, {"linearizable": "lost"}, {"linearizable": "stale", "recovers": ""}]
)
def test_a_different_outcome_is_rejected(violated):
    assert find_problem(STALE_READ, [summary(**violated)], repeat=1, exact=True)


def test_one_seed_with_the_violation_is_enough():
    assert not find_problem(STALE_READ, [summary(), summary(seed=2, linearizable="stale")], repeat=1, exact=True)


@pytest.mark.parametrize("digests", ["", "a", "ab", "aa"])
def test_every_repeat_must_have_the_same_digest(digests):
    problem = find_problem(Expectation("pass"), [summary(digest=each) for each in digests], repeat=2, exact=False)
    assert (problem is None) == (digests == "aa")


def test_metadata_is_inherited(tmp_path):
    (tmp_path / "base.yaml").write_text("requires: {apt: [absent-a]}\nexpected_verdict: inconclusive")
    (tmp_path / "child.yaml").write_text("extends: base.yaml\nrequires: {apt: [absent-b]}")
    assert expectation(tmp_path / "child.yaml") == Expectation("inconclusive")
    assert list(install_commands([tmp_path / "child.yaml"]))[-1][-2:] == ["absent-a", "absent-b"]


@pytest.mark.parametrize(
    "line, ci, outcome",
    [
        ("", "", "1 skipped"),
        ("", "1", "1 failed"),
        ("@pytest.mark.expected_skip", "1", "1 skipped"),
        ("pytest.importorskip('absent')", "1", "1 error"),
    ],
)
def test_an_unexpected_skip_fails_in_ci(tmp_path, line, ci, outcome):
    (tmp_path / "test_skip.py").write_text(f"import pytest\n{line}\ndef test(): pytest.skip()")
    command = [
        sys.executable,
        "-m",
        "pytest",
        "-c",
        ROOT / "Tests/System/pytest.ini",
        "--rootdir",
        tmp_path,
        tmp_path,
    ]
    result = subprocess.run(command, env=os.environ | {"FAULTLINE_CI": ci}, capture_output=True, text=True)
    assert outcome in result.stdout and (result.returncode == 0) == (outcome == "1 skipped"), result.stdout


def test_a_failed_step_ends_only_its_own_part():
    script = """
        source .ci/prepare
        broken() { step "First" false; step "Skipped" true; }
        sound() { step "Last" true; }
        run_parts broken sound"""
    done = subprocess.run(["bash", "-c", script, ROOT / ".ci/slow"], cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 1
    assert "== Skipped" not in done.stdout
    assert "== Last" in done.stdout
    assert done.stdout.endswith("FAILED with exit code 1 in step: parts broken\n")


def test_a_test_without_a_suite_is_rejected(tmp_path):
    (tmp_path / "test_lost.py").write_text("def test(): pass")
    options = ["-c", ROOT / "Tests/System/pytest.ini", "-p", "conftest", "--rootdir", tmp_path, "-m", "gate"]
    assert "has no suite" in call(sys.executable, "-m", "pytest", *options, tmp_path).stdout


def test_the_slow_script_and_its_workflow_run_every_suite(pytestconfig):
    parts = succeed(".ci/slow", "--list").split()
    workflow = YAML().load(ROOT / ".github/workflows/slow.yml")
    assert workflow["jobs"]["part"]["strategy"]["matrix"]["part"] == parts
    suites = {line.partition(":")[0] for line in pytestconfig.getini("markers") if ": suite: " in line}
    assert suites - {"gate", "live"} <= set(parts)
