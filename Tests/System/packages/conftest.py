import pytest
from support import ROOT, succeed


@pytest.fixture(scope="session")
def dist(tmp_path_factory, executable):
    """The directory with the archive and the wheel."""
    directory = tmp_path_factory.mktemp("dist")
    succeed(ROOT / "scripts/package", *([] if executable.parent.name == "release" else ["--debug"]), directory)
    return directory
