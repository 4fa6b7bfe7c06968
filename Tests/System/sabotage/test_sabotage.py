"""No sabotaged system passes, and no correct one fails. The soak run has the whole matrix."""

import sys

import pytest
from support import FAULTLINE, succeed


def run(script, *options):
    succeed(sys.executable, f"Tests/System/sabotage/{script}.py", FAULTLINE, *options)


@pytest.mark.sabotage
def test_every_check_can_fail():
    """The checks take turns with the commands, so that the sample has each of those too."""
    run("checks", "--sample")


@pytest.mark.sabotage
def test_no_sabotaged_server_passes_in_a_pairwise_sample():
    run("matrix", "--pairwise", "--client", *"lines maelstrom commands reporting http library redis".split())
