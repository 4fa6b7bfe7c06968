"""Runs each test of containers twice, because Faultline isolates them in different ways for root and other users."""

import os
import shlex
import shutil

import pytest
import test_images
from support import AS_NOBODY


@pytest.fixture(scope="session")
def unprivileged(tmp_path_factory, executable):
    """A script that runs Faultline as a user without privileges, who may be unable to read the repository."""
    directory = tmp_path_factory.mktemp("unprivileged")
    for path in directory, *directory.parents:
        if not path.stat().st_mode & 0o001:
            path.chmod(path.stat().st_mode | 0o111)
    script = directory / "faultline"
    command = [*AS_NOBODY, "env", "HOME=/nonexistent", str(shutil.copy(executable, directory / "executable"))]
    script.write_text(f'#!/bin/sh\ncd / && exec {shlex.join(command)} "$@"\n')
    script.chmod(0o755)
    return script


@pytest.fixture(autouse=True, params=["root", "nobody"])
def user(request, tmp_path, tmp_path_factory, monkeypatch):
    if os.getuid() != 0:
        pytest.skip("needs root")
    if request.param == "nobody":
        monkeypatch.setattr(test_images, "FAULTLINE", request.getfixturevalue("unprivileged"))
        cache = tmp_path_factory.mktemp("cache")
        monkeypatch.setenv("FAULTLINE_CACHE", str(cache))
        for directory in tmp_path, cache:
            shutil.chown(directory, "nobody")
