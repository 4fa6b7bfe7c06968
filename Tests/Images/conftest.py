"""Container images, and Faultline as its users get it.

    python3 -m venv venv && venv/bin/pip install -r Tests/requirements.txt
    sudo venv/bin/pytest Tests/Images

It needs Debian's packages mmdebstrap, skopeo, umoci, docker-registry, musl-tools, python3-pytest and golang-go. Root makes the image, and the root file system
in which an ordinary user installs the wheel.
"""

import os
import pathlib
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
FAULTLINE = os.environ.get("FAULTLINE", str(ROOT / "faultline"))


def call(*words, **options):
    return subprocess.run(list(map(str, words)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=900, **options)


def succeed(*words, **options):
    done = call(*words, **options)
    assert done.returncode == 0, done.stdout
    return done.stdout


@pytest.fixture(scope="session", autouse=True)
def cache(tmp_path_factory):
    os.environ["FAULTLINE_CACHE"] = str(tmp_path_factory.mktemp("cache"))


@pytest.fixture(scope="session")
def debian(tmp_path_factory):
    """A root folder with Python and Redis."""
    root = tmp_path_factory.mktemp("debian") / "root"
    succeed("mmdebstrap", "--variant=essential", "--include=python3-venv,redis-server,gosu", "bookworm", root)
    return root
