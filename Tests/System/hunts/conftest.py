import mutants
import pytest


@pytest.fixture(scope="session")
def mutated():
    """The executable that has all mutants."""
    mutants.build()
    return mutants.PROGRAM
