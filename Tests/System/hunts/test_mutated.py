"""The checks catch planted defects. The soak run tries all mutants."""

import re

import mutants
import pytest
from support import call, succeed

pytestmark = pytest.mark.search


@pytest.mark.usefixtures("mutated")
def test_each_regression_fails_with_its_mutant_and_only_with_it():
    succeed(mutants.__file__, "regressions")


def test_nondeterministic_iteration_is_detected_and_located(tmp_path, mutated):
    twice = [mutated, "run", "scenarios/gossip/spread.yaml", "--set", "cluster.gossip.rumors=40", "--twice"]
    succeed(*twice, "--out", tmp_path)
    done = call("env", "MUTANT=N01", *twice, "--out", tmp_path)
    events = re.findall(r"^ +(?:first|second) .*?(#\d+ +n\d+)", done.stdout, re.M)
    assert done.returncode == 3, done.stdout
    # Both processes must report the same event on the same node.
    assert len(events) == 2, done.stdout
    assert events[0] == events[1]
