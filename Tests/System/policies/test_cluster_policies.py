"""Tests external policies and the Gymnasium environment on `raft-kv`, and docs/how-to/heal-a-cluster.md."""

import json
import re
import subprocess
import sys

import gymnasium
import pytest
from gymnasium.utils.env_checker import check_env
from support import FAULTLINE, ROOT, faultline

sys.path.insert(0, str(ROOT / "python"))
from faultline_gym import CLUSTER_ACTIONS, CLUSTER_FEATURES, ClusterEnv  # noqa: E402

pytestmark = pytest.mark.integrations
PAGE = (ROOT / "docs/how-to/heal-a-cluster.md").read_text()
POLICY = """import json, sys
for request in map(json.loads, sys.stdin):
    members = request["observation"]["members"]
    silent = [name for name, each in members.items() if each["role"] == "voter" and each["sensors"]["silence"] > 2]
    print(json.dumps({}), flush=True)
"""


def documented(language):
    return re.search(f"```{language}\n(.*?)```", PAGE, re.S)[1]


@pytest.fixture
def scenario(tmp_path):
    (tmp_path / "my-cluster.yaml").write_text(documented("yaml"))
    return tmp_path / "my-cluster.yaml"


def run(scenario, code, replaces="plan", *options):
    policy = scenario.with_name("policy.py")
    policy.write_text(code)
    setting = f"cluster.raft.healing.policy={{command: [{sys.executable}, {policy}], replaces: {replaces}}}"
    done = faultline("run", scenario, "--artifacts", "none", "--format", "json", *options, "--set", setting)
    assert done.stdout, done.stderr
    return json.loads(done.stdout)


def test_the_documented_planner_is_the_example_and_heals_the_documented_scenario(scenario):
    assert documented("python") in (ROOT / "python/examples/cluster_planner.py").read_text()
    summary = run(scenario, documented("python"))
    assert summary["verdict"] == "pass"
    assert summary["measures"]["replacements"]["mean"] == 2


def test_the_documented_request_has_the_real_fields(scenario):
    saved = scenario.with_name("request.json")
    run(scenario, f"open('{saved}', 'w').write(input())")
    real, shown = json.loads(saved.read_text()), json.loads(documented("json"))
    for key in "observation", "members", shown["subject"], "sensors":
        assert key == "n3" or real.keys() == shown.keys()
        real, shown = real[key], shown[key]
    # The page leaves out most sensors.
    assert shown.items() <= real.items()


@pytest.mark.parametrize(
    "replaces, response",
    [
        ("analysis", '{"diagnoses": [{"cause": "member_down", "subject": name} for name in silent]}'),
        ("loop", '{"actions": [{"remediation": "replace", "subject": name} for name in silent]}'),
    ],
)
def test_a_policy_heals_the_cluster_without_the_built_in_threshold(scenario, replaces, response):
    summary = run(scenario, POLICY.format(response), replaces, "--set", "cluster.raft.healing=on")
    assert summary["verdict"] == "pass"
    assert summary["measures"]["replacements"]["mean"] == 3


def test_an_unsafe_request_is_refused_and_reported(scenario):
    summary = run(scenario, POLICY.format('{"remediation": "remove"}'))
    assert summary["group"]["refusals"][0]["reason"] == "the cluster would have fewer than 3 voters"
    assert len(summary["group"]["memberships"]) == 1
    assert summary["verdict"] != "pass"


def test_refused_requests_do_not_delay_a_safe_one(scenario):
    response = (
        '{"actions": [{"remediation": "replace" if silent else "remove", "subject": n} for n in silent or members]}'
    )
    summary = run(scenario, POLICY.format(response), "loop")
    assert summary["verdict"] == "pass" and summary["group"]["refusals"]


@pytest.mark.parametrize("replaces", ["plan", "analysis", "loop"])
@pytest.mark.parametrize("code", ["pass", POLICY.format('{"remediation": "failover"}')], ids=["exits", "invalid"])
def test_a_broken_policy_fails_the_run(scenario, replaces, code):
    assert run(scenario, code, replaces)["violations"][0]["invariant"] == "policy-answers"


def test_gymnasium_accepts_the_environment(scenario):
    with gymnasium.make("Faultline/Cluster-v0", scenario=scenario, program=FAULTLINE) as env:
        check_env(env.unwrapped, skip_render_check=True)


def episode(scenario, remediation, settings=None):
    """Returns the rewards and the utility of an agent that applies one remediation to every symptom."""
    with ClusterEnv(scenario, settings, FAULTLINE) as env:
        observation, _ = env.reset(seed=1)
        rewards, is_over = [], False
        while not is_over:
            action = remediation if observation[CLUSTER_FEATURES.index("has_symptom")] else "nothing"
            observation, reward, _, is_over, info = env.step(CLUSTER_ACTIONS.index(action))
            rewards.append(reward)
    return rewards, info["utility"]


def test_an_agent_that_replaces_dead_members_earns_more(scenario):
    (rewards, utility), (idle_rewards, idle_utility) = episode(scenario, "replace"), episode(scenario, "nothing")
    assert sum(rewards) > sum(idle_rewards) + 100 and utility > idle_utility + 10


def test_feedback_counts_each_failed_request_during_the_run(scenario):
    faults = "[{at: 2s, for: 4s, crash: [n2, n3]}]"
    rewards, _ = episode(scenario, "nothing", {"faults": faults, "duration": "12s", "heal_at": "12s"})
    # The last reward is the difference between the feedback and the run's summary.
    assert sum(rewards) < -30 and rewards[-1] == 0


@pytest.mark.parametrize(
    "old, new, message",
    [
        ("", "", ""),
        ("slowness: off", "slowness: 2", "the naive loop violates no expectation"),
        ("- on", "- {policy: none}", "loop 'default'"),
        ("thresholds: {slowness: off}", "policy: {command: [python3, -c, pass]}", "loop 'naive'"),
    ],
)
def test_the_incident_script_needs_a_failing_naive_loop_and_a_passing_default(tmp_path, old, new, message):
    changed = tmp_path / "incident.yaml"
    changed.write_text(
        (ROOT / "Benchmarks/scoreboards/incidents/slow-leader-network.yaml").read_text().replace(old, new)
    )
    command = [ROOT / "Benchmarks/healing_incidents.py", FAULTLINE, changed, "--seeds", "1"]
    done = subprocess.run(command, capture_output=True, text=True)
    assert done.returncode == bool(message) and message in done.stderr, done.stderr


def test_real_servers_reject_feedback():
    setting = "cluster.server.healing.policy={command: [cat], feedback: true}"
    done = faultline("run", "scenarios/healing/etcd/replace-a-member.yaml", "--set", setting)
    assert done.returncode == 65 and "unknown key 'feedback'" in done.stderr, done.stderr
