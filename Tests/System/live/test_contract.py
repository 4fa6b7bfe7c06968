"""Tests the guarantees of a live cluster over every transport."""

import concurrent.futures
import os
import signal

import pytest
from clusters import OPENAPI, OPENAPI_FILE, PATHS, Cluster, Refusal, eventually, kv, refusal
from openapi_spec_validator import validate

pytestmark = pytest.mark.live


@pytest.fixture(scope="module")
def cluster(tmp_path_factory, transport):
    cluster = Cluster(tmp_path_factory.mktemp("contract") / "cluster", transport, compression=True).start()
    yield cluster
    cluster.end()


def test_an_empty_value_differs_from_an_absent_one(cluster):
    key = bytes(range(256))
    assert not cluster.call("Get", key=key).HasField("value")
    assert not cluster.call("CompareAndSet", key=key, expected=b"", value=b"a").swapped
    assert cluster.call("CompareAndSet", key=key, value=b"").swapped
    assert cluster.call("Get", key=key).HasField("value")
    assert not cluster.call("CompareAndSet", key=key, value=b"a").swapped
    assert cluster.call("CompareAndSet", key=key, expected=b"", value=key).swapped
    assert cluster.call("Get", key=key, consistency="LEASE").value == key
    cluster.call("Delete", key=key)
    assert not cluster.call("Get", key=key).HasField("value")


def test_a_scan_is_paginated_in_order(cluster):
    for key in (b"s/c", b"s/a", b"t", b"s/b", b"s"):
        cluster.call("Put", key=key, value=key.upper())
    first = cluster.call("Scan", prefix=b"s/", limit=2)
    assert [(pair.key, pair.value) for pair in first.pairs] == [(b"s/a", b"S/A"), (b"s/b", b"S/B")] and first.more
    second = cluster.call("Scan", prefix=b"s/", after=b"s/b", limit=1)
    assert [pair.key for pair in second.pairs] == [b"s/c"] and not second.more
    assert refusal(cluster.call, "Scan", cluster.followers()[0]) == "not_leader"


def test_a_retried_session_write_is_applied_once_across_a_leader_change(cluster):
    write = dict(key=b"once", value=b"old", session={"id": cluster.call("OpenSession").id, "request": 1})
    index = cluster.call("Put", **write).index
    cluster.call("Put", key=b"once", value=b"new")
    successor = cluster.followers()[0]
    assert cluster.call("TransferLeadership", to=f"n{successor}").leader == f"n{successor}"
    assert cluster.call("Put", successor, **write).index == index
    assert cluster.call("Get", key=b"once").value == b"new"
    assert refusal(cluster.call, "Put", key=b"a", session={"id": 10**9, "request": 1}) == "session_expired"
    assert refusal(cluster.call, "Put", key=b"a", session={"id": write["session"]["id"]}) == "invalid_argument"


def test_reusing_a_request_number_is_a_conflict(cluster):
    session = {"id": cluster.call("OpenSession").id, "request": 1}
    index = cluster.call("Put", key=b"first", value=b"1", session=session).index
    assert (
        refusal(cluster.call, "CompareAndSet", key=b"second", expected=b"7", value=b"2", session=session)
        == "conflict"
    )
    assert refusal(cluster.call, "Put", key=b"first", value=b"2", session=session) == "conflict"
    assert cluster.call("Put", key=b"first", value=b"1", session=session).index == index
    assert not cluster.call("Get", key=b"second").HasField("value")


def test_a_follower_redirects_writes_and_serves_weaker_reads(cluster):
    follower = cluster.followers()[0]
    with pytest.raises(Refusal) as caught:
        cluster.call("Put", follower, key=b"r")
    assert (caught.value.code, caught.value.leader) == ("not_leader", f"n{cluster.leader()}")
    index = cluster.http(follower, "/v1/put", json={"key": "cg==", "value": "MQ=="}, follow_redirects=True).json()[
        "index"
    ]
    for consistency in ("SESSION", "FOLLOWER", "STALE"):
        assert cluster.call("Get", follower, key=b"r", consistency=consistency, min_index=int(index)).value == b"1"
    assert (
        refusal(cluster.call, "Get", follower, timeout=1, key=b"r", consistency="SESSION", min_index=10**9)
        == "deadline_exceeded"
    )


def test_the_largest_value_is_replicated_and_a_larger_one_is_rejected(cluster):
    cluster.call("Put", key=b"large", value=b"x" * 2**20)
    assert len(cluster.call("Get", cluster.followers()[0], key=b"large", consistency="FOLLOWER").value) == 2**20
    assert refusal(cluster.call, "Put", key=b"large", value=b"x" * (2**20 + 1)) == "too_large"
    assert refusal(cluster.call, "Put", key=b"x" * 4097) == "too_large"
    assert refusal(cluster.call, "Put", key=b"") == "invalid_argument"


def test_one_of_many_concurrent_clients_takes_a_lock(cluster):
    leader = cluster.leader()
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        assert (
            sum(
                pool.map(
                    lambda n: cluster.call("CompareAndSet", leader, key=b"lock", value=b"%d" % n).swapped, range(16)
                )
            )
            == 1
        )


def test_the_command_line_client(cluster):
    assert cluster.kv("put", "c/1", input="from input").returncode == 0
    assert [cluster.kv("cas", "c/2", "b", *more).returncode for more in ([], [], ["--expect", "b"])] == [0, 1, 0]
    assert cluster.kv("scan", "c/").stdout == "c/1\tfrom input\nc/2\tb\n"
    assert cluster.kv("get", "c/2", "--consistency", "follower").stdout == "b\n"
    assert (cluster.kv("delete", "c/2").returncode, cluster.kv("get", "c/2").returncode) == (0, 1)
    assert cluster.kv("transfer", "n3").stdout == "n3 is the leader\n"
    assert "n3  leader in term" in cluster.kv("status").stdout
    done = cluster.kv("members", "--learn", "n1")
    assert (done.returncode, done.stderr) == (65, "error: n1 votes, and cannot become a learner\n")
    assert cluster.metric(3, "process_tag", tag="leader") == 1
    assert (
        sum(cluster.metric(node, "request_duration_seconds_count", method="cas", status="ok") for node in (1, 2, 3))
        >= 3
    )


def test_without_a_majority_a_write_has_no_outcome_and_the_node_is_not_ready(cluster):
    leader, followers = cluster.leader(), cluster.followers()
    assert cluster.http(leader, "/readyz").status_code == 200
    for node in followers:
        cluster.processes[node].send_signal(signal.SIGSTOP)
        # On a busy host, the other threads keep running for a while.
        os.waitid(os.P_PID, cluster.processes[node].pid, os.WSTOPPED)
    try:
        assert refusal(cluster.call, "Put", leader, timeout=1, key=b"late") == "deadline_exceeded"
        eventually(lambda: cluster.http(leader, "/readyz").status_code == 503)
        assert cluster.http(leader, "/healthz").status_code == 200
        assert cluster.kv("put", "late", "1", timeout="1s").returncode == 69
        # Connections to a paused process stay open, so only missing acknowledgments reveal the pause.
        eventually(lambda: "no response within" in cluster.log(leader))
    finally:
        for node in followers:
            cluster.processes[node].send_signal(signal.SIGCONT)
    assert cluster.kv("put", "late", "2").returncode == 0


def test_a_new_member_gets_a_snapshot_and_takes_over_at_a_shutdown(make, transport):
    cluster = make(
        transport, nodes=2, spares=1, raft={"snapshots": {"entries": 2, "keep": 0, "chunk_size": "16KiB"}}
    ).start()
    values = [os.urandom(50_000) for _ in range(6)]
    for number, value in enumerate(values):
        cluster.call("Put", key=b"%d" % number, value=value)
    # Snapshots are built at idle CPU priority.
    eventually(lambda: all((cluster.directory / f"n{node}/files/3.record").exists() for node in (1, 2)), within=300)
    assert refusal(cluster.call, "ChangeMembership", timeout=1, add=["n3"]) == "deadline_exceeded"
    assert cluster.call("ChangeMembership", abandon=True).learners == ["n3"]
    leader, other = cluster.leader(), cluster.followers()[0]
    cluster.start(3)
    assert cluster.kv("members", "--add", "n3", "--remove", f"n{other}").stdout == f"voters n{leader} n3\n"
    assert cluster.metric(3, "raft_snapshots_total", origin="received") >= 1
    assert cluster.stop(leader, signal.SIGTERM) == 0
    assert "event=leadership_transferred to=n3" in cluster.log(leader)
    cluster.stop(3)
    cluster.start(3, leader)
    assert [pair.value for pair in cluster.call("Scan").pairs] == values


def test_the_openapi_document_has_the_methods_and_fields_of_the_proto_file(make):
    validate(OPENAPI)
    assert make(nodes=1).start().http(1, "/openapi.yaml").text == OPENAPI_FILE.read_text()
    assert set(PATHS) == set(kv.DESCRIPTOR.services_by_name["KeyValue"].methods_by_name)
    for name, message in kv.DESCRIPTOR.message_types_by_name.items():
        assert {field.json_name for field in message.fields} == set(
            OPENAPI["components"]["schemas"].get(name, {}).get("properties", [])
        )
