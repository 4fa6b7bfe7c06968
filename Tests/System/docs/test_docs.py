"""Checks that the `$` commands in the documentation print the output shown. An ellipsis matches any lines."""

import os
import re
import subprocess

import pytest
from support import FAULTLINE, LAUNCHER, ROOT

pytestmark = pytest.mark.integrations
WIDTH = {"COLUMNS": "100"}
# A command after a prompt, and its output.
EXAMPLE = re.compile(r"^    \$ (.*)\n((?:\n|    (?!\$ ).*\n)*)", re.M)
# The same, or a command whose output is not shown.
STEP = re.compile(r"^    (?:\$ |(?=\./faultline |sed ))(.*)\n((?:\n|    (?!\$ |\./faultline ).*\n)*)", re.M)


@pytest.fixture
def clone(tmp_path):
    """A directory that looks like the root of the repository."""
    for name in "scenarios", "python":
        (tmp_path / name).symlink_to(ROOT / name)
    return tmp_path


def check(command, shown, directory):
    program = LAUNCHER if "./faultline lab " in command else FAULTLINE
    command = command.replace("./faultline", f"'{program}'")
    done = subprocess.run(
        command, shell=True, cwd=directory, env=os.environ | WIDTH, capture_output=True, text=True
    )
    shown, found = (
        [" ".join(line.split()) + "\n" for line in text.splitlines() if line.strip()]
        for text in (shown, done.stdout)
    )
    pattern = "".join(r"(.*\n)*" if line == "…\n" else re.escape(line) for line in shown or ["…\n"])
    assert done.returncode in (0, 1) and re.fullmatch(pattern, "".join(found)), (
        f"{command} prints:\n{done.stdout}{done.stderr}"
    )
    return done


@pytest.mark.parametrize(
    "page",
    [
        "reference/crdt",
        "reference/healing",
        "reference/identity",
        "reference/telemetry",
        "reference/workloads",
        "how-to/monitoring",
        "how-to/findings",
        "how-to/policies",
        "how-to/histories",
        "how-to/servers",
        "how-to/invariants",
    ],
)
def test_examples(page, clone):
    examples = EXAMPLE.findall((ROOT / f"docs/{page}.md").read_text())
    assert examples
    for command, shown in examples:
        check(command, shown, clone)


@pytest.mark.gate
def test_guide_from_a_lost_write_to_its_regression_test(clone):
    first, *others = (next(ROOT.glob(f"docs/guide/{number}-*.md")).read_text() for number in (2, 4, 5))
    scenario = clone / "my-redis.yaml"
    scenario.write_text(re.search(r"```yaml\n(.*?)```", first, re.S)[1])
    crash, power = EXAMPLE.findall(first)
    check(*crash, clone)
    scenario.write_text(scenario.read_text().replace("crash:", "power:"))
    run = re.search(r"files +(\S+)", check(*power, clone).stdout)[1]
    steps = STEP.findall("".join(others))
    assert len(steps) == 10
    for command, shown in steps:
        check(command.replace("RUN", run), shown, clone)


def test_guide_finds_a_harmful_loop(clone):
    [example] = EXAMPLE.findall((ROOT / "docs/guide/7-harm.md").read_text())
    check(*example, clone)


def test_resilience_matrix_of_the_shop(clone):
    [example] = EXAMPLE.findall((ROOT / "docs/guide/6-services.md").read_text())
    check(*example, clone)


def test_readme_commands_for_each_audience(clone):
    section = (ROOT / "README.md").read_text().partition("## What you can do with it")[2]
    commands = re.findall(r"^    (\./faultline .*)", section, re.M)
    assert [check(command, "", clone).returncode for command in commands] == [1, 0, 0, 0]
