"""Gymnasium environments in which an agent is the control loop of a simulated mesh or Raft cluster.

    env = gymnasium.make("faultline_gym:Faultline/Mesh-v0", scenario="scenarios/mesh/suite/recurring.yaml")
    observation, info = env.reset(seed=1)
    observation, reward, terminated, truncated, info = env.step(ACTIONS.index("failover"))

docs/how-to/policies.md describes Faultline/Mesh-v0, and docs/how-to/heal-a-cluster.md Faultline/Cluster-v0.
"""

import contextlib
import json
import os
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile

import gymnasium
import numpy

FEATURES = (
    "cpu",
    "foreign_cpu",
    "memory",
    "memory_growth",
    "queue",
    "latency",
    "unserved",
    "peer_load",
    "key_share",
    "link_loss",
    "dependency_failures",
    "has_dead_peer",
    "is_throttled",
    "out_of_service",
)
ACTIONS = (
    "nothing",
    "restart",
    "failover",
    "release",
    "quarantine",
    "throttle",
    "unthrottle",
    "clear_cache",
    "scale_up",
    "scale_down",
    "reroute",
    "unreroute",
    "degrade",
    "undegrade",
    "failover_dead",
)


def features(line):
    """Returns the FEATURES of a `loop` request, each from 0 to 1. `latency` is a fraction of the timeout."""
    observation = line["observation"]
    derived = {
        "queue": observation["backlog"] / max(observation["queue_limit"], 1),
        "latency": observation["latency"] / max(observation["timeout"], 1e-6),
        "link_loss": max(observation["link_loss"].values(), default=0),
        "dependency_failures": max(observation["dependency_failures"].values(), default=0),
        "has_dead_peer": bool(observation["dead"]),
        "is_throttled": any(each["remediation"] == "throttle" for each in observation["active"]),
    }
    values = observation | derived
    return numpy.array([min(max(values[name], 0), 1) for name in FEATURES], dtype=numpy.float32)


def response(line, action):
    """Returns the response to a `loop` request for an index into ACTIONS. An action without a target is a no-op."""
    observation, name = line["observation"], ACTIONS[action]
    if name == "nothing":
        return {"actions": []}
    if name == "failover_dead":
        return {"actions": [{"remediation": "failover", "subject": peer} for peer in observation["dead"]]}
    if name in ("unthrottle", "unreroute", "undegrade"):
        ended = [each for each in observation["active"] if "un" + each["remediation"] == name]
        return {"actions": [{"revoke": each["remediation"], "subject": each["subject"]} for each in ended]}
    if name in ("reroute", "degrade"):
        shares = observation["link_loss" if name == "reroute" else "dependency_failures"]
        return {
            "actions": [{"remediation": name, "subject": max(shares, key=shares.get)}]
            if any(shares.values())
            else []
        }
    return {"actions": [{"remediation": name}]}


# For each sensor of a cluster, the value at which its feature is 0.5.
_SENSOR_SCALES = {
    "silence": 15,
    "lag": 15,
    "slowness": 2,
    "isolation": 1,
    "sync_time": 0.1,
    "write_errors": 1,
    "data_loss": 1,
    "restarts": 3,
    "foreign_cpu": 0.8,
    "identity_age": 0.75,
    "revoked": 1,
    "missing_voters": 1,
}
CLUSTER_FEATURES = (*_SENSOR_SCALES, "has_symptom", "is_leader", "healthy_voters", "has_spare", "is_remediating")
CLUSTER_ACTIONS = (
    "nothing",
    "transfer_leadership",
    "restart",
    "rebuild",
    "replace",
    "remove",
    "add_voter",
    "renew_identity",
)


def suspect(line):
    """Returns the member that a step is about: one with symptoms, else a silent or lagging one, else the leader."""
    cluster = line["observation"]

    def urgency(name):
        member = cluster["members"][name]
        sensors = member["sensors"]
        return bool(member["symptoms"]), sensors["silence"], sensors["lag"], name == cluster["leader"]

    return max((name for name, member in cluster["members"].items() if member["role"] != "spare"), key=urgency)


def cluster_features(line):
    """Returns the CLUSTER_FEATURES of a `loop` request, each from 0 to 1. The sensors are those of the suspect."""
    cluster, name = line["observation"], suspect(line)
    sensors = cluster["members"][name]["sensors"]
    healthy = [each["role"] for each in cluster["members"].values() if each["reachable"] and not each["symptoms"]]
    values = {sensor: sensors[sensor] / (sensors[sensor] + scale) for sensor, scale in _SENSOR_SCALES.items()}
    values |= {
        "has_symptom": bool(cluster["members"][name]["symptoms"]),
        "is_leader": name == cluster["leader"],
        "healthy_voters": min(healthy.count("voter") / cluster["size"], 1),
        "has_spare": "spare" in healthy or "learner" in healthy,
        "is_remediating": bool(cluster["active"]),
    }
    return numpy.array([values[feature] for feature in CLUSTER_FEATURES], dtype=numpy.float32)


def cluster_response(line, action):
    """Returns the response to a `loop` request that applies an index into CLUSTER_ACTIONS to the suspect."""
    name = CLUSTER_ACTIONS[action]
    return {"actions": [] if name == "nothing" else [{"remediation": name, "subject": suspect(line)}]}


class FaultlineError(RuntimeError):
    """Faultline rejected the scenario, or a run ended early."""


class HealingEnv(gymnasium.Env):
    """An episode is one run of a scenario, and a step is one cycle of one control loop.

    The reward is minus the number of requests that failed in the whole system since the last step. `info` is the
    node's request, with `node` and `time`. The last step is `truncated`, and its `info` has the run's
    `utility` in percent.

    Args:
        scenario: the path of a scenario with `healing`.
        settings: overrides of scenario keys, such as {"duration": "60s"}.
        program: the Faultline executable; by default $FAULTLINE, ./faultline, or `faultline` in PATH.
    """

    metadata = {"render_modes": []}

    def __init__(self, scenario, settings=None, program=None):
        self.observation_space = gymnasium.spaces.Box(0, 1, (len(self.feature_names),), numpy.float32)
        self.action_space = gymnasium.spaces.Discrete(len(self.action_names))
        program = program or os.environ.get("FAULTLINE") or shutil.which("./faultline") or "faultline"
        if not shutil.which(program):
            raise FaultlineError(f"the executable '{program}' was not found; set FAULTLINE to its path")
        self._command = [str(program), "run", str(scenario), "--format", "json", "--quiet", "--artifacts", "none"]
        self._command += ["--no-trace", "--no-metrics"]
        for key, value in (settings or {}).items():
            self._command += ["--set", f"{key}={value}"]
        self._run = None
        self._line = None

    def reset(self, *, seed=None, options=None):
        """Starts a run with `seed`, or with the next seed derived from the last explicit one."""
        super().reset(seed=seed)
        self.close()
        seed = int(self.np_random.integers(2**32)) if seed is None else seed
        self._run = _Run(self._command, self.policy_key, seed)
        self._line = self._run.receive()
        if self._line is None:
            self._finish()
            raise FaultlineError("the run ended before any node had a cycle; expected a longer `duration`")
        return self.features(self._line), self._line

    def step(self, action):
        if self._run is None:
            raise gymnasium.error.ResetNeeded("no episode is running; call reset() first")
        if not (
            isinstance(action, int) and 0 <= action < len(self.action_names) or self.action_space.contains(action)
        ):
            raise ValueError(
                f"found the action {action!r}; expected a number from 0 to {len(self.action_names) - 1}"
            )
        last = self._line
        self._run.send(self.response(last, action))
        self._line = self._run.receive()
        if self._line is not None:
            reward = last["failed_requests"] - self._line["failed_requests"]
            return self.features(self._line), float(reward), False, False, self._line
        summary = self._finish()
        failed = summary["operations"]["fail"] + summary["operations"]["info"]
        utility = summary["measures"].get("utility", {}).get("mean")
        return (
            self.features(last),
            float(min(last["failed_requests"] - failed, 0)),
            False,
            True,
            {"utility": utility},
        )

    def close(self):
        if self._run is not None:
            self._run.close()
        self._run = None

    def _finish(self):
        try:
            return self._run.summary()
        finally:
            self.close()


class MeshEnv(HealingEnv):
    """The agent is the control loop of every node of a mesh."""

    policy_key = "cluster.mesh.healing.policy"
    feature_names = FEATURES
    action_names = ACTIONS
    features = staticmethod(features)
    response = staticmethod(response)


class ClusterEnv(HealingEnv):
    """The agent is the control loop of the current leader of a `raft-kv` cluster. The safeguards still apply."""

    policy_key = "cluster.raft.healing.policy"
    feature_names = CLUSTER_FEATURES
    action_names = CLUSTER_ACTIONS
    features = staticmethod(cluster_features)
    response = staticmethod(cluster_response)


# The policy process passes its stdin and stdout descriptors to the environment, so that no process has to relay
# messages.
_PASS_DESCRIPTORS = "import socket, sys; s = socket.socket(socket.AF_UNIX); s.connect(sys.argv[1]); socket.send_fds(s, [b'.'], [0, 1])"


class _Run:
    """A Faultline process, and the two pipes of its policy protocol."""

    def __init__(self, command, policy_key, seed):
        self._lines = self._responses = None
        self._errors = tempfile.TemporaryFile()
        with (
            tempfile.TemporaryDirectory(prefix="faultline-gym-") as directory,
            socket.socket(socket.AF_UNIX) as listener,
        ):
            listener.bind(os.path.join(directory, "policy"))
            listener.listen()
            arguments = json.dumps([sys.executable, "-I", "-S", "-c", _PASS_DESCRIPTORS, listener.getsockname()])
            policy = f"{policy_key}={{command: {arguments}, replaces: loop, feedback: true, timeout: 24h}}"
            self._process = subprocess.Popen(
                [*command, "--seed", str(seed), "--set", policy],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=self._errors,
            )
            # The policy never starts if the scenario is rejected.
            if listener in select.select([listener, self._process.stdout], [], [])[0]:
                with listener.accept()[0] as connection:
                    lines, responses = socket.recv_fds(connection, 1, 2)[1]
                self._lines, self._responses = open(lines, "rb"), open(responses, "wb", buffering=0)

    def send(self, message):
        with contextlib.suppress(BrokenPipeError):  # `summary` reports why the run ended.
            self._responses.write(json.dumps(message).encode() + b"\n")

    def receive(self):
        """Returns the next request, or None if the run ended."""
        text = self._lines and self._lines.readline()
        return json.loads(text.decode()) if text else None

    def summary(self):
        self._close_pipes()
        output = self._process.communicate()[0]
        if not output:
            self._errors.seek(0)
            raise FaultlineError(self._errors.read().decode(errors="replace").strip())
        summary = json.loads(output)
        if summary["violations"]:
            raise FaultlineError(summary["violations"][0]["detail"])
        return summary

    def close(self):
        self._close_pipes()
        if self._process.poll() is None:
            self._process.send_signal(signal.SIGINT)
            self._process.communicate()
        self._errors.close()

    def _close_pipes(self):
        for pipe in filter(None, (self._lines, self._responses)):
            pipe.close()


gymnasium.register("Faultline/Mesh-v0", entry_point=MeshEnv)
gymnasium.register("Faultline/Cluster-v0", entry_point=ClusterEnv)
