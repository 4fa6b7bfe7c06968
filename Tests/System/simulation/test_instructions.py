"""Simulations take no more instructions than recorded, and the check of that can fail."""

import instruction_gate
import pytest
from support import succeed


@pytest.mark.scenarios
def test_simulations_take_no_more_instructions(executable):
    print(succeed(instruction_gate.__file__, executable))


@pytest.mark.gate
@pytest.mark.parametrize(("count", "passes"), [(1, False), (901, True), (1029, True), (1030, False)])
def test_a_slowdown_or_an_unrecorded_gain_fails(count, passes):
    assert instruction_gate.compare({"a": count, "b": 5}, {"a": 1000, "b": 5}) == passes


@pytest.mark.gate
def test_a_run_that_fails_has_no_instruction_count():
    with pytest.raises(SystemExit, match="exited with 1"):
        instruction_gate.count_instructions("/bin/false", "", "raft/nemesis.yaml")
