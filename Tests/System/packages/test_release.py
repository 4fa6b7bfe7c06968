"""Tests of the wheel, and of the tutorial, the GitHub Action and the pytest plugin that use it."""

import os
import re
import shutil
import sys
import zipfile

import pytest
from ruamel.yaml import YAML
from support import ROOT, call, succeed

pytestmark = pytest.mark.packages
NOTES = "scenarios/servers/notes"


@pytest.fixture(scope="module")
def wheel(dist):
    return next(dist.glob("*.whl"))


@pytest.fixture(scope="module")
def installed(tmp_path_factory, wheel):
    """The environment of a user who has installed the wheel."""
    directory = tmp_path_factory.mktemp("installed")
    succeed(sys.executable, "-m", "pip", "install", "--no-index", "--target", directory, wheel)
    return os.environ | {"PATH": f"{directory}/bin:{os.environ['PATH']}", "PYTHONPATH": str(directory)}


def test_the_wheel_has_the_notices(wheel):
    assert sum("/notices/" in name for name in zipfile.ZipFile(wheel).namelist()) >= 8


def test_the_example_policy_can_be_scored_from_the_wheel(tmp_path, installed):
    policy = "python3 -m faultline_examples.threshold"
    succeed("faultline", "score", "--command", policy, "--seeds", "1..1", cwd=tmp_path, env=installed)
    assert policy in (tmp_path / "results/runs/score/runs.csv").read_text()


def test_the_gymnasium_environment_works_from_the_wheel(tmp_path, installed):
    script = """
import gymnasium
scenario = "scenarios/mesh/suite/recurring.yaml"
with gymnasium.make("faultline_gym:Faultline/Mesh-v0", scenario=scenario) as env:
    env.reset(seed=1)
    env.step(0)
"""
    succeed(sys.executable, "-c", script, cwd=tmp_path, env=installed | {"FAULTLINE": ""})


def test_the_wheel_has_the_scenarios_and_python_files_that_the_readme_names(wheel):
    paths = set(re.findall(r"\b(?:scenarios|python)/[\w/-]+\.(?:yaml|py)\b", (ROOT / "README.md").read_text()))
    shipped = {name.partition("/share/faultline/")[2] for name in zipfile.ZipFile(wheel).namelist()}
    assert paths and paths <= shipped


def test_an_unprivileged_user_without_swift_finds_a_bug_with_two_commands(debian, wheel):
    commands = f"python3 -m venv . && bin/pip install --no-index {wheel.name} && bin/faultline hunt {NOTES}/notes.yaml --fail-fast"
    # Use pivot_root, because a process cannot create user namespaces after chroot.
    script = f"""set -e
        mount --bind {debian} {debian} && cd {debian}
        for directory in proc dev; do mount --rbind /$directory $directory; done
        mount -t tmpfs none tmp && cp {wheel} tmp
        pivot_root . mnt && cd /tmp
        exec env -i PATH=/usr/bin HOME=/tmp setpriv --reuid 4321 --regid 4321 --clear-groups sh -c '{commands}'
    """
    done = call("unshare", "--mount", "sh", "-c", script)
    assert done.returncode == 1 and "✗ lost-write [new]: notes failed" in done.stdout, done.stdout


def test_tutorial_commands_print_the_documented_output(tmp_path, debian, installed):
    directory = shutil.copytree(ROOT / NOTES, tmp_path / "notes")
    succeed("cp", "-a", debian, directory / "python")
    page = (ROOT / "docs/guide/3-compose-tutorial.md").read_text()
    examples = re.findall(r"^    \$ (.*)\n((?:    (?!\$ ).*\n)*)", page, re.M)
    assert len(examples) >= 5 and (directory / "compose.yaml").read_text() in page
    for command, shown in examples:
        found = call("sh", "-c", command, cwd=directory, env=installed | {"PYTHON_IMAGE": "./python"}).stdout
        pattern = ".*".join(re.escape(" ".join(part.split())) for part in shown.split("…"))
        assert re.search(pattern, " ".join(found.split())), f"{command} prints:\n{found}"


def test_a_failing_action_posts_a_summary_and_leaves_reports_and_a_corpus(tmp_path, wheel):
    action = YAML().load(ROOT / "action.yml")
    inputs = {name: each.get("default") for name, each in action["inputs"].items()}
    inputs.update(
        scenario=f"{NOTES}/notes.yaml",
        wheel=f"{wheel.parent}/*.whl",
        hunt="5m",
        arguments="--fail-fast --shrink 1s",
    )

    def expand(text):
        return re.sub(r"\$\{\{ inputs\.(\w+) }}", lambda match: inputs[match[1]], text)

    codes, summary = [], tmp_path / "step-summary.md"
    runner = os.environ | {"RUNNER_TEMP": str(tmp_path), "GITHUB_STEP_SUMMARY": str(summary)}
    for step in filter(lambda step: "run" in step, action["runs"]["steps"]):
        variables = runner | {name: expand(text) for name, text in step["env"].items()}
        codes.append(call("bash", "-eo", "pipefail", "-c", step["run"], cwd=tmp_path, env=variables).returncode)
    assert codes == [0, 1, 0]
    assert "| lost-write | ✗ new |" in summary.read_text()
    kept = [expand(step["with"]["path"]) for step in action["runs"]["steps"] if "uses" in step]
    assert all(any(tmp_path.glob(path)) for path in kept + [kept[-1] + "/junit.xml", kept[-1] + "/**/report.html"])


def test_pytest_collects_scenarios_and_not_their_results(tmp_path, installed):
    text = (ROOT / "scenarios/raft/leader-crash.yaml").read_text()
    (tmp_path / "good.yaml").write_text(text)
    (tmp_path / "bad.yaml").write_text(
        "faultline: 1\nname: bad\nextends: good.yaml\nexpect: [{measure: leader_changes, at_most: 0}]"
    )
    (tmp_path / "other.yaml").write_text("name: no scenario")
    for _ in range(2):
        done = call(sys.executable, "-m", "pytest", "-q", cwd=tmp_path, env=installed)
        assert "1 failed, 1 passed" in done.stdout and "leader_changes" in done.stdout, done.stdout
