import mutants
import pytest


@pytest.fixture(scope="session")
def mutated():
    """The executable that has all mutants. With `-n`, build it first, or the workers will all try to."""
    mutants.build()
    return mutants.PROGRAM
