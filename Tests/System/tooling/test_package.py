"""Tests the package manifest as evaluated by SwiftPM."""

import json
import subprocess

import pytest
from support import ROOT

pytestmark = pytest.mark.gate


def test_a_target_is_compiled_again_if_an_indirect_dependency_changes(tmp_path):
    text = subprocess.check_output(
        ["swift", "package", "--package-path", ROOT, "--scratch-path", tmp_path, "dump-package"]
    )
    needs = {
        target["name"]: {each["target"][0] for each in target["dependencies"] if "target" in each}
        for target in json.loads(text)["targets"]
    }
    assert "FaultlineEngine" in needs["FaultlineCommand"]
    assert [(name, other) for name in needs for other in needs[name] if not needs[other] <= needs[name]] == []
