"""Live clusters that heal themselves, over gRPC with mutual TLS."""

import ipaddress
import json
import pathlib
import re
import signal
import socket
import struct
import sys

import pytest
from clusters import command, eventually, frame, refusal
from cryptography import x509
from support import FAULTLINE
from test_hostile import issue

pytestmark = pytest.mark.live
# On a busy machine, the sensors for speed would cause incidents that the tests do not expect.
THRESHOLDS = {"silence": "3s", "slowness": "off", "sync_time": "off"}


def healing(**settings):
    return {"healing": {"interval": "500ms", "thresholds": THRESHOLDS} | settings}


def start_with_spares(cluster, *spares):
    """Starts the spares last, because they would replace a voter that is slow to start."""
    cluster.start().followers()
    cluster.start(*spares)


def await_log(cluster, pattern, node=1):
    return eventually(lambda: re.search(pattern, cluster.log(node)))


def await_voters(cluster, *voters):
    eventually(lambda: (status := cluster.call("Status")).voters == list(voters) and not status.changing)


def assert_replays(cluster):
    done = command("replay", cluster.directory / "inputs", "--out", cluster.directory / "runs", program=FAULTLINE)
    assert done.returncode == 0, done.stdout + done.stderr


def test_a_dead_voter_is_replaced_within_its_zone(make):
    zones = {"a": ["n1", "n4"], "b": ["n2"], "c": ["n3", "n5"]}
    cluster = make(spares=2, tls=True, raft=healing(), zones=zones, record="inputs")
    start_with_spares(cluster, 4, 5)
    cluster.call("Put", key=b"a", value=b"kept")
    cluster.stop(3)
    await_voters(cluster, "n1", "n2", "n5")
    await_log(cluster, "event=incident_closed .* cause=member_down subject=n3", cluster.leader())
    cluster.stop(1)
    assert cluster.kv("get", "a").stdout == "kept\n"
    assert_replays(cluster)


def test_a_voter_that_an_operator_removed_is_not_the_first_choice(make):
    cluster = make(spares=2, tls=True, raft=healing())
    start_with_spares(cluster, 4, 5)
    # A loop's first cycle has a random delay. After a repair, the leader's loop has seen all voters and spares.
    cluster.stop(3)
    leader = cluster.leader()
    await_log(cluster, "event=incident_closed .* cause=member_down subject=n3", leader)
    follower = "n1" if leader == 2 else "n2"
    assert cluster.kv("members", "--remove", follower).returncode == 0
    await_voters(cluster, f"n{leader}", "n4", "n5")


def test_a_restart_is_done_only_when_a_new_process_reports(make, tmp_path):
    actions = {"restart": ["sh", "-c", f"echo $0 >> {tmp_path}/requests"]}
    cluster = make(tls=True, raft=healing(), actions=actions).start()
    leader, follower = cluster.leader(), cluster.followers()[0]
    cluster.processes[follower].send_signal(signal.SIGSTOP)
    assert await_log(cluster, r"remediation=restart outcome=(\w+)", leader)[1] == "failed"
    assert (tmp_path / "requests").read_text() == f"n{follower}\n"


def test_without_a_spare_or_a_restart_command_the_loop_alerts(make):
    cluster = make(tls=True, raft=healing()).start(2, 1)
    leader = cluster.leader()
    await_log(cluster, "event=alert .* cause=member_down subject=n3", leader)
    cluster.stop(cluster.followers()[0])
    await_log(cluster, "event=alert .* cause=service_down", leader)
    assert "remediation_started" not in cluster.log(leader)


def test_an_old_certificate_is_renewed(make, tmp_path):
    script = f"cd {tmp_path}/cluster0 && mv new.key $0.key && mv new.pem $0.pem"
    cluster = make(
        nodes=2, tls=True, raft=healing(), actions={"renew_identity": ["sh", "-c", script]}, record="inputs"
    )
    loopback = [x509.IPAddress(ipaddress.ip_address("127.0.0.1"))]
    issue(cluster, "n2", "n2", days=1, other_names=loopback)
    issue(cluster, "n2", "new", days=90, other_names=loopback)
    leader = cluster.start().leader()
    await_log(cluster, "event=incident_closed .* cause=identity_expiring subject=n2", leader)
    assert cluster.log(2).count("event=action_started") == 1
    assert_replays(cluster)


def test_a_policy_is_refused_then_hangs_and_a_replay_does_not_run_it(make, tmp_path):
    script = f"""open("{tmp_path}/started", "w"); input(); print('{{"remediation": "remove"}}'); input(); input()"""
    policy = {"command": [sys.executable, "-c", script], "timeout": "1s"}
    cluster = make(tls=True, raft=healing(policy=policy), record="inputs").start(2, 1)
    leader = cluster.leader()
    await_log(cluster, "event=remediation_refused .* subject=n3 .*fewer than 3 voters", leader)
    await_log(cluster, "event=alert cause=policy_failed .*did not respond", leader)
    assert cluster.kv("put", "a", "b").returncode == 0
    (tmp_path / "started").unlink()
    assert_replays(cluster)
    assert not (tmp_path / "started").exists()


def test_a_client_may_only_list_the_voters(make):
    cluster = make("http1", nodes=1, raft=healing())
    header = overheard(cluster)
    cluster.start().call("Put", key=b"a")

    def send(content):
        return cluster.exchange(1, frame(header + struct.pack("<IB", 1 + len(content), 16) + content + b"\0"))

    list_voters, voters, write_failed, renew_identity = b"\x07", b"\x08", b"\x05", b"\x09"
    assert voters + struct.pack("<II", 1, 0) in send(list_voters)
    assert refusal(send, write_failed) == refusal(send, renew_identity) == "invalid_argument"


def overheard(cluster):
    """The header of the first batch that a client sends to n1."""
    with socket.create_server(("127.0.0.1", cluster.port + 100)) as listener:
        cluster.kv("get", "a", timeout="2s")
        with listener.accept()[0].makefile("rb") as request:
            while request.readline().strip():
                pass
            return request.read(65)[32:]


@pytest.mark.parametrize(
    "settings, error",
    [
        ({"zones": {"a": ["n1"], "b": ["n1"]}}, "n1 in two zones"),
        ({"zones": {"a": ["n9"]}}, "n9"),
        ({"size": 4}, "at most 3"),
    ],
)
def test_invalid_settings(make, settings, error):
    done = command("node", "--config", make(raft=healing(), **settings).directory / "n1.yaml")
    assert done.returncode == 65 and re.search(rf"n1.yaml:\d+.*{error}", done.stderr), done.stderr


def run(name, out, *options):
    done = command(
        "run",
        f"Tests/Fixtures/Scenarios/live/healing/{name}.yaml",
        "--tls",
        "--out",
        out,
        "--format=json",
        *options,
    )
    assert done.stdout, done.stderr
    return done.returncode, json.loads(done.stdout)


@pytest.mark.parametrize("name, transport", [("replace-leader", "grpc"), ("restart-follower", "http2")])
@pytest.mark.timed
def test_a_live_run_restores_redundancy(tmp_path, name, transport):
    code, summary = run(name, tmp_path, "--transport", transport)
    assert code == 0, summary["expectations"]
    directory = pathlib.Path(summary["artifacts"])
    assert f"remediation={name.split('-')[0]} outcome=done" in (directory / "nodes.log").read_text()
    assert summary["digest"] in command("replay", directory, program=FAULTLINE).stdout


def test_a_live_run_fails_if_the_loop_does_nothing(tmp_path):
    code, _ = run(
        "replace-leader",
        tmp_path,
        "--set=cluster.raft.healing.policy=none",
        "--set=expect=[{redundancy: {within: 6s}}]",
    )
    assert code == 1
