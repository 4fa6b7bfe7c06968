"""Checks the JSON reports of `hunt` and `crashes` against their schema."""

import json

import pytest
from jsonschema import Draft202012Validator
from support import ROOT, faultline

pytestmark = pytest.mark.integrations
NOTES = "scenarios/servers/notes/notes.yaml"


@pytest.mark.parametrize(
    "arguments",
    [
        ["hunt", NOTES, "--runs", "2", "--shrink", "10s"],
        ["hunt", "scenarios/healing/hunt-three.yaml", "--runs", "4"],
        ["crashes", NOTES, "--until", "300ms", "--shrink", "1ms", "--fail-fast"],
    ],
    ids=["finding", "pass", "crashes"],
)
def test_the_report_follows_its_schema(arguments, tmp_path):
    schema = json.loads((ROOT / "docs/reference/hunt-report.schema.json").read_text())
    Draft202012Validator.check_schema(schema)
    done = faultline(*arguments, "--out", tmp_path, "--format", "json")
    report = json.loads(done.stdout)
    Draft202012Validator(schema).validate(report)
    assert report == json.loads((tmp_path / "report.json").read_text())
