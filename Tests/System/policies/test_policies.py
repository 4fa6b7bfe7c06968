"""Tests the Gymnasium environment, the example policies, and the code in docs/how-to/policies.md."""

import json
import os
import re
import subprocess
import sys

import pandas
import pytest
from gymnasium.utils.env_checker import check_env
from support import FAULTLINE, ROOT, faultline

sys.path.insert(0, str(ROOT / "python"))
from faultline_gym import ACTIONS, FaultlineError, MeshEnv  # noqa: E402

pytestmark = pytest.mark.integrations
RECURRING = ROOT / "scenarios/mesh/suite/recurring.yaml"
NAIVE = "python3 Tests/Fixtures/Policies/gaming.py first_remediation"
ENVIRONMENT = {"PYTHONPATH": str(ROOT / "python"), "FAULTLINE": FAULTLINE}


def python(*arguments, directory):
    subprocess.run(
        [sys.executable, *arguments], cwd=directory, env=os.environ | ENVIRONMENT, check=True, timeout=900
    )


def test_gymnasium_accepts_the_environment():
    with MeshEnv(RECURRING, program=FAULTLINE) as env:
        check_env(env, skip_render_check=True)


def test_the_same_seed_and_actions_give_the_same_episode():
    def episode(seed):
        env.reset(seed=seed)
        steps = []
        while not steps or not steps[-1][-2]:
            steps.append(env.step(len(steps) % len(ACTIONS))[1:])
        return steps

    with MeshEnv(RECURRING, program=FAULTLINE) as env:
        first = episode(3)
        assert first == episode(3) != episode(4)
    assert sum(reward for reward, *_ in first) < 0 < first[-1][-1]["utility"]


def test_a_bad_scenario_is_an_error_with_its_message():
    with pytest.raises(FaultlineError, match="durattion"):
        MeshEnv(RECURRING, {"durattion": "1s"}, FAULTLINE).reset()


def test_the_documented_planner_heals_the_documented_scenario(tmp_path):
    page = (ROOT / "docs/how-to/policies.md").read_text()
    for language, name in ("python", "planner.py"), ("yaml", "my-mesh.yaml"):
        (tmp_path / name).write_text(re.search(f"```{language}\n(.*?)```", page, re.S)[1])
    done = faultline("run", tmp_path / "my-mesh.yaml", "--artifacts", "none")
    assert done.returncode == 0, done.stdout + done.stderr


def test_the_default_policy_does_no_harm_where_a_naive_policy_does(tmp_path):
    policies = ("--command", NAIVE, "--policy", "guarded")
    done = faultline(
        "score",
        "scenarios/mesh/suite",
        "Tests/Fixtures/Scenarios/mesh/suite",
        *policies,
        "--seeds",
        "1..1",
        "--out",
        tmp_path,
    )
    assert done.returncode == 0, done.stderr
    utility = pandas.read_csv(tmp_path / "runs.csv").pivot(index="scenario", columns="policy", values="utility")
    assert len(utility) == 14 and (utility["guarded"] >= utility["none"] - 1).all()
    assert (utility.max(axis=1) - utility["none"] >= 5).sum() >= 8
    for scenario in "common-cause", "wrong-sensor":
        assert utility[NAIVE][scenario] < utility["none"][scenario] - 20


def test_the_default_policy_is_the_reference_in_a_cluster(tmp_path):
    done = faultline("score", "--system", "cluster", "--seeds", "1..1", "--out", tmp_path)
    assert done.returncode == 0, done.stderr
    runs = pandas.read_csv(tmp_path / "runs.csv")
    reference = runs[runs["policy"] == "guarded"].set_index("scenario")["utility"]
    assert (runs["utility_at_0"] == runs["scenario"].map(reference)).all()
    utility = runs.groupby("policy")["utility"].mean()
    assert utility["guarded"] > utility["none"] + 10


def summary(scenario, *settings):
    options = [word for setting in settings for word in ("--set", setting)]
    done = faultline(
        "run", f"Tests/Fixtures/Scenarios/mesh/{scenario}.yaml", "--artifacts", "none", "--format", "json", *options
    )
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


@pytest.mark.parametrize("scenario, cost", [("flash-crowd", "spare_start=20s"), ("site-loss", "handover=30s")])
def test_remediation_has_a_cost(scenario, cost):
    usual, costly = summary(f"suite/{scenario}"), summary(f"suite/{scenario}", f"cluster.mesh.healing.{cost}")
    assert costly["measures"]["utility"]["mean"] < usual["measures"]["utility"]["mean"] - 1


def test_the_learner_beats_a_naive_planner_on_unseen_seeds_and_the_documented_plot_works(tmp_path):
    learner, out = ROOT / "python/examples/learner.py", tmp_path / "results/runs/score"
    python(learner, "train", RECURRING, "table.json", directory=tmp_path)
    player = f"{sys.executable} {learner} play {tmp_path}/table.json"
    done = faultline(
        "score",
        RECURRING,
        "--replaces",
        "plan",
        "--command",
        NAIVE,
        "--replaces",
        "loop",
        "--command",
        player,
        "--out",
        out,
        env=ENVIRONMENT,
    )
    assert done.returncode == 0, done.stderr
    utility = pandas.read_csv(out / "runs.csv").pivot(index="seed", columns="policy", values="utility")
    assert (utility[player] > utility[NAIVE]).all()
    for code in re.findall(
        r"```python\n(import (?:pandas|gymnasium)\n.*?)```", (ROOT / "docs/how-to/policies.md").read_text(), re.S
    ):
        python("-c", code.replace("scenarios/", f"{ROOT}/scenarios/"), directory=tmp_path)
    assert (tmp_path / "utility.png").exists()
