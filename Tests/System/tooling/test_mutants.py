"""Tests that the mutants agree with the sources, and that Benchmarks/mutants.py fails when it should."""

import mutants
import pytest

pytestmark = pytest.mark.gate
SOURCE = """struct Log {
  static let limit = 4

  func next() -> Int { count + 1 }
}
"""


def test_every_patch_applies_to_the_sources():
    combined = "".join(mutants.combined_files().values())
    for mutant in mutants.ALL:
        assert f"selectedMutant == {int(mutant.id, 36)}" in combined, mutant.id


def test_every_regression_describes_its_mutant():
    described = set()
    for mutant in mutants.ALL:
        for scenario in mutants.regressions(mutant):
            assert scenario.read_text().startswith(f"# {mutant.id}: {mutant.header['sentence']}\n")
            described.add(scenario)
    assert described == set(mutants.REGRESSIONS.iterdir())


def test_something_checks_every_mutant():
    unchecked = [
        mutant.id
        for mutant in mutants.ALL
        if not (
            mutants.regressions(mutant) or "scenario" in mutant.header or mutant in mutants.HEALING + mutants.TESTED
        )
    ]
    # No scenario finds the first two, and `--twice` finds the last.
    assert unchecked == ["D18", "D26", "N01"]


def test_bodies_and_constants_are_selected_at_run_time():
    variants = {"1": SOURCE.replace("+ 1", "+ 2"), "2": SOURCE.replace("4", "5")}
    combined = mutants.combine("Log.swift", SOURCE, variants)
    assert "static let limit = selectedMutant == 2 ? (5) : (4)\n" in combined
    assert "if (selectedMutant == 1) { return count + 2 } else { return count + 1 }" in combined


@pytest.mark.parametrize("old, new", [("next", "last"), ("limit", "most"), ("struct", "class")])
def test_a_change_that_cannot_be_selected_is_rejected(old, new):
    with pytest.raises(SystemExit, match="error: mutant 1: found a change"):
        mutants.combine("Log.swift", SOURCE, {"1": SOURCE.replace(old, new)})


@pytest.mark.parametrize(
    "mutated, unmodified, holds",
    [
        ("availability", "pass", True),
        ("pass", "pass", False),
        ("inconclusive", "pass", False),
        ("crashed", "pass", False),
        ("availability", "availability", False),
        ("availability", "inconclusive", False),
    ],
)
def test_only_a_failure_that_needs_the_mutant_counts(monkeypatch, mutated, unmodified, holds):
    def outcomes(name, scenario, seeds, *options):
        return [mutated if name else unmodified] * len(seeds)

    monkeypatch.setattr(mutants, "outcomes", outcomes)
    (mutant,) = mutants.read_mutants("fixed/F01.patch")
    assert [result for result, _ in mutants.check_regressions(mutant)] == [holds]
    assert mutants.check_scenario(mutant, mutant.patch, 1, [])[0] == holds


@pytest.mark.parametrize(
    "script, outcome",
    [
        ("echo Test run with 2 tests passed", "pass"),
        ("echo Test run with 0 tests passed", "are missing"),
        ("echo Test a recorded an issue; exit 1", "fail"),
        ("exit 1", "exit with 1"),
    ],
)
def test_only_a_recorded_issue_is_a_failed_test(monkeypatch, tmp_path, script, outcome):
    tests = tmp_path / "tests"
    tests.write_text(f"#!/bin/sh\n{script}\n")
    tests.chmod(0o755)
    monkeypatch.setattr(mutants, "TREE", tmp_path)
    monkeypatch.setattr(mutants, "TESTS", [tests])
    assert mutants.test_outcome("", "any") == outcome


def test_a_program_that_runs_nothing_is_an_error(monkeypatch):
    monkeypatch.setattr(mutants, "PROGRAM", "/bin/true")
    with pytest.raises(SystemExit, match="exited with 0"):
        mutants.outcomes("", "any.yaml", [1])


@pytest.mark.parametrize("results, code", [([], 1), ([True, False], 1), ([True], 0)])
def test_a_failed_or_missing_check_fails_the_script(results, code):
    with pytest.raises(SystemExit) as stop:
        mutants.report((holds, "") for holds in results)
    assert stop.value.code == code
