"""The random search of hunts is as effective as its reference, and the score can tell if it is not."""

import random

import pytest
import search_score
from search_score import Hunt
from support import succeed


@pytest.mark.search
def test_the_search_finds_bugs_as_cheaply_as_its_reference(mutated):
    print(succeed(search_score.__file__, "--program", mutated))


def simulated(generator, chance, seeds):
    """Returns hunts of a search whose runs cost 1, and each find the bug with the same chance."""

    def hunt():
        runs = (run for run in range(1, search_score.MAX_RUNS + 1) if generator.random() < chance)
        first = next(runs, None)
        return Hunt(first is not None, first or search_score.MAX_RUNS)

    return {name: [hunt() for _ in range(seeds)] for name in search_score.read_reference()}


@pytest.mark.gate
@pytest.mark.parametrize(("chance", "passes"), [(0.2, True), (0.1, True), (0.05, False), (0, False)])
def test_only_a_worse_search_fails_the_score(monkeypatch, chance, passes):
    monkeypatch.setattr(search_score, "RESAMPLES", 100)
    generator = random.Random(1)
    for _ in range(10):
        reference = simulated(generator, 0.1, len(search_score.REFERENCE_SEEDS))
        assert search_score.score(simulated(generator, chance, search_score.SEEDS), reference).passes == passes


@pytest.mark.gate
def test_a_program_that_runs_nothing_has_no_score():
    with pytest.raises(SystemExit, match="exited with 1"):
        search_score.hunt("/bin/false", "D02", seed=1)


@pytest.mark.gate
def test_a_search_that_accuses_the_unmodified_program_has_no_score(monkeypatch):
    monkeypatch.setattr(search_score, "hunt", lambda *_: Hunt(True, 1))
    with pytest.raises(SystemExit, match="without a mutant"):
        search_score.measure("any", ["D02"], range(1, 2))
