"""Tests that the scenario runner, the skip plugin and the regression gates fail when they should."""

import json
import os
import subprocess
import sys

import budgets
import bug_gate
import instruction_gate
import pytest
from conftest import ROOT
from scenarios import Expectation, expectation, find_problem, install_commands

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
    command = [sys.executable, "-m", "pytest", "-c", ROOT / "Tests/pytest.ini", "--rootdir", tmp_path, tmp_path]
    result = subprocess.run(command, env=os.environ | {"FAULTLINE_CI": ci}, capture_output=True, text=True)
    assert outcome in result.stdout and (result.returncode == 0) == (outcome == "1 skipped"), result.stdout


def test_a_failed_step_ends_only_its_own_nightly_part():
    script = """
        source .ci/prepare
        broken() { step "First" false; step "Skipped" true; }
        sound() { step "Last" true; }
        run_parts broken sound"""
    done = subprocess.run(["bash", "-c", script, ROOT / ".ci/nightly"], cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 1
    assert "== Skipped" not in done.stdout
    assert "== Last" in done.stdout
    assert done.stdout.endswith("FAILED with exit code 1 in step: parts broken\n")


@pytest.mark.parametrize("count, passes", [(1, False), (901, True), (1029, True), (1030, False)])
def test_a_slowdown_or_an_unrecorded_gain_fails_the_instruction_gate(count, passes):
    assert instruction_gate.compare({"a": count, "b": 5}, {"a": 1000, "b": 5}) == passes


def test_a_run_that_fails_has_no_instruction_count():
    with pytest.raises(SystemExit, match="exited with 1"):
        instruction_gate.count_instructions("/bin/false", "", "raft/nemesis.yaml")


@pytest.mark.parametrize(
    "regression, code, text",
    [
        ("", 0, "found 1 of 1"),
        ("--independent", 1, "not found in 22 runs with the seeds [1, 2, 3]"),
        ("--no-such-option", 1, "exited with 64"),
    ],
)
def test_the_bug_gate_fails_if_hunts_lose_a_bug(tmp_path, regression, code, text):
    program, records = tmp_path / "faultline", tmp_path / "records.tsv"
    program.write_text(f'#!/bin/sh\nset -f\nexec "{ROOT}/faultline" "$@" {regression}\n')
    program.chmod(0o755)
    bug_gate.write_records(records, {"windows/line": bug_gate.Record(seed=1, runs=6)})
    subprocess.run(["sh", ROOT / "scenarios/servers/crashes/build.sh"], check=True)
    command = [sys.executable, bug_gate.__file__, program, "windows", "--records", records]
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert done.returncode == code and text in done.stdout, done.stdout


@pytest.mark.parametrize("code", [0, 2, 70])
def test_the_bug_gate_fails_if_a_hunt_stores_a_bug_but_does_not_report_it(tmp_path, code):
    program = tmp_path / "faultline"
    program.write_text(f'#!/bin/sh\ntrap : INT\n"{ROOT}/faultline" "$@"\nexit {code}\n')
    program.chmod(0o755)
    subprocess.run(["sh", ROOT / "scenarios/servers/crashes/build.sh"], check=True)
    (hunt,) = (hunt for hunt in bug_gate.all_hunts() if "known/sqlite-journal" in hunt.bugs)
    with pytest.raises(SystemExit, match=f"exited with {code}"):
        bug_gate.runs_until_found(program, hunt, seed=1, limits={"known/sqlite-journal": 2})


def keys(**properties):
    return {"properties": properties}


SCHEMA = keys(cluster=keys(raft=keys(timeout={}), mesh=keys(timeout={})))
KEY_TABLE = "<!-- keys of cluster -->\n| key |\n|---|\n| `raft` |\n"
# A repository that is exactly at its ceilings.
REPOSITORY = {
    ".ci/budgets.toml": "source_lines = 2\nscenario_keys = 1\nother_keys = 0\ndocs_words = 14\nresults_words = 2\n",
    "Sources/A/a.swift": "one\ntwo\n",
    "Sources/profile": "\0\n\n\n",
    "docs/reference/scenarios.md": KEY_TABLE,
    "docs/a.md": "one two",
    "results/a.md": "one two",
    "anywhere/mesh.yaml": "cluster: {mesh: {timeout: 1s}}",
    "anywhere/raft.yaml": "cluster:\n  raft:\n    timeout: 1s",
}


def check_budgets(directory, changes):
    """Returns the exit code of the budget script for `REPOSITORY` with changed files, and the lines that fail."""
    program = {"faultline": f"#!/bin/sh\necho '{json.dumps(SCHEMA)}'"}
    for name, text in (REPOSITORY | program | changes).items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)
    (directory / "faultline").chmod(0o755)
    subprocess.run("git init -q && git add -A", shell=True, cwd=directory, check=True)
    command = [sys.executable, budgets.__file__, directory / "faultline", "--root", directory]
    done = subprocess.run(command, capture_output=True, text=True)
    assert not done.stderr
    return done.returncode, [line for line in done.stdout.splitlines() if line.startswith("✗")]


def test_a_repository_at_its_ceilings_is_within_its_budgets(tmp_path):
    assert check_budgets(tmp_path, {}) == (0, [])


@pytest.mark.parametrize(
    "changes, failure",
    [
        ({"Sources/B/b.c": "three\n"}, "source_lines: 3 of at most 2"),
        (
            {"docs/reference/scenarios.md": KEY_TABLE + "|`mesh`|\n", "docs/a.md": ""},
            "scenario_keys: 2 of at most 1",
        ),
        ({"docs/reference/scenarios.md": "", "docs/a.md": KEY_TABLE}, "other_keys: 1 of at most 0"),
        ({"docs/guide/b.md": "more"}, "docs_words: 15 of at most 14"),
        ({"results/a.md": "one two three"}, "results_words: 3 of at most 2"),
    ],
)
def test_each_excess_fails_the_budgets(tmp_path, changes, failure):
    assert check_budgets(tmp_path, changes) == (1, [f"✗ {failure}"])


@pytest.mark.parametrize(
    "file, text, is_set",
    [
        ("a.yaml", "sweep: {vary: {cluster.raft.timeout: [1s]}}", True),
        ("Tests/a.swift", r'run("nodes: \(count("a")), raft: {timeout: \(time)}")', True),
        ("Tests/a.swift", 'let text = """\n  cluster:\n    \\(more)\n    raft: {timeout: 1s}\n  """', True),
        ("Tests/a.swift", 'run(("cluster.raft.timeout", "1s"))', True),
        ("Tests/a.py", 'run("--set", f"cluster.raft={{timeout: {time}}}")', True),
        ("scripts/a.py", 'scenario = {"cluster": {"raft": {"timeout": "1s"}}}', True),
        ("a.yaml", "raft: {timeout: 1s}", False),
        ("Tests/a.swift", 'run("timeout: 1s", "cluster: {raft: {}}", timeout: 1)', False),
        ("Tests/a.swift", '// "cluster.raft.timeout=1s"', False),
        ("Tests/a.py", 'assert "cluster.raft.timeout" in text', False),
        ("Sources/a.swift", 'run("cluster.raft.timeout=1s")', False),
        ("mkdocs.yml", "cluster: {raft: {timeout: 1s}}", False),
        ("README.md", "cluster: {raft: {timeout: 1s}}", False),
    ],
)
def test_a_key_that_nothing_sets_by_its_path_fails_the_budgets(tmp_path, file, text, is_set):
    code, failures = check_budgets(tmp_path, {"anywhere/raft.yaml": "cluster: {raft: {}}", file: text})
    unset = "✗ no scenario or test sets cluster.raft.timeout; remove the key, or test its effect"
    assert (code, failures) == ((0, []) if is_set else (1, [unset]))
