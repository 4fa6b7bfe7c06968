"""Checks that the `$` commands in the documentation print the output shown. An ellipsis matches any lines."""

import re
import subprocess

import pytest
from conftest import FAULTLINE, LAUNCHER, ROOT


@pytest.mark.parametrize(
    "page",
    [
        "reference/telemetry",
        "how-to/monitoring",
        "how-to/findings",
        "how-to/policies",
        "how-to/histories",
        "how-to/servers",
        "how-to/invariants",
    ],
)
def test_examples(page, tmp_path):
    for name in "scenarios", "python":
        (tmp_path / name).symlink_to(ROOT / name)
    examples = re.findall(r"^    \$ (.*)\n((?:\n|    (?!\$ ).*\n)*)", (ROOT / f"docs/{page}.md").read_text(), re.M)
    assert examples
    for command, shown in examples:
        program = LAUNCHER if "./faultline lab " in command else FAULTLINE
        done = subprocess.run(
            command.replace("./faultline", f"'{program}'"),
            shell=True,
            cwd=tmp_path,
            capture_output=True,
            text=True,
        )
        shown, found = (
            [line.strip() + "\n" for line in text.splitlines() if line.strip()] for text in (shown, done.stdout)
        )
        pattern = "".join(r"(.*\n)*" if line == "…\n" else re.escape(line) for line in shown)
        assert done.returncode in (0, 1) and re.fullmatch(pattern, "".join(found)), (
            f"{command} prints:\n{done.stdout}{done.stderr}"
        )
