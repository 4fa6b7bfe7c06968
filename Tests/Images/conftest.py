"""Tests of container images and of the release files.

    python3 -m venv venv && venv/bin/pip install -r Tests/requirements.txt
    sudo venv/bin/pytest Tests/Images

Requires the Debian packages mmdebstrap, skopeo, umoci, docker-registry, musl-tools, python3-pytest and golang-go.
Root privileges are needed to build the root file system in which an unprivileged user installs the wheel.
"""

import os
import pathlib
import subprocess

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
FAULTLINE = os.environ.get("FAULTLINE", str(ROOT / "faultline"))


def call(*command, **options):
    return subprocess.run(
        list(map(str, command)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=900, **options
    )


def succeed(*command, **options):
    done = call(*command, **options)
    assert done.returncode == 0, done.stdout
    return done.stdout


@pytest.fixture(scope="session", autouse=True)
def cache(tmp_path_factory):
    os.environ["FAULTLINE_CACHE"] = str(tmp_path_factory.mktemp("cache"))


@pytest.fixture(scope="session")
def debian(tmp_path_factory):
    """A Debian root file system with Python and Redis."""
    root = tmp_path_factory.mktemp("debian") / "root"
    succeed("mmdebstrap", "--variant=essential", "--include=python3-venv,redis-server,gosu", "bookworm", root)
    return root
