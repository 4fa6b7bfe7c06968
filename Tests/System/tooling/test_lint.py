"""New files get the usual linters, and older files keep their rules."""

import shutil

import pytest
from support import ROOT, call, succeed

pytestmark = pytest.mark.gate
UNTYPED = "def double(number):\n    return 2 * number\n"


@pytest.fixture
def lint(tmp_path):
    """Lints a repository that has one file."""
    for name in "scripts/lint", ".swift-format", ".clang-format", "ruff.toml":
        (tmp_path / name).parent.mkdir(exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    shutil.copytree(ROOT / ".ci/lint", tmp_path / ".ci/lint")
    succeed("git", "init", "-q", tmp_path)

    def lint(language, name, text, older=""):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
        (tmp_path / ".ci/lint/older-files.txt").write_text(f"{older}\n")
        return call(tmp_path / "scripts/lint", language)

    return lint


@pytest.mark.parametrize(
    ("language", "name", "text", "rule"),
    [
        ("swift", "Tests/a.swift", "let snake_case = 1\n", "AlwaysUseLowerCamelCase"),
        ("c", "Tests/a.c", "int main(void) { int unused; }\n", "unused-variable"),
        ("python", "Tests/a.py", "def append(items=[]):\n    items.append(1)\n", "B006"),
        ("python", "python/a.py", UNTYPED, "no-untyped-def"),
        ("shell", "Tests/a.sh", "#!/bin/sh\nls $1\n", "SC2086"),
        ("javascript", "Tests/a.js", "debugger;\n", "noDebugger"),
    ],
)
def test_only_a_new_file_gets_the_full_rules(lint, language, name, text, rule):
    new, older = lint(language, name, text), lint(language, name, text, older=name)
    assert new.returncode == 1
    assert rule in new.stdout
    assert older.returncode == 0, older.stdout


@pytest.mark.parametrize(
    ("language", "text", "rule"),
    [("python", f"#!/usr/bin/env python3\n{UNTYPED}", "no-untyped-def"), ("shell", "#!/bin/sh\nls $1\n", "SC2086")],
)
def test_a_script_without_an_extension_is_linted(lint, language, text, rule):
    assert rule in lint(language, "scripts/tool", text).stdout


def test_a_test_needs_no_annotations(lint):
    assert lint("python", "Tests/test_a.py", UNTYPED).returncode == 0


def test_a_moved_file_must_be_moved_in_the_list(lint):
    done = lint("python", "Tests/new.py", "", older="Tests/old.py")
    assert done.returncode == 1
    assert "Tests/old.py is gone" in done.stdout
