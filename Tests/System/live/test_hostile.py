"""Tests that nodes detect and count invalid input, invalid credentials and disk errors without crashing."""

import concurrent.futures
import contextlib
import datetime
import ipaddress
import os
import random
import resource
import secrets
import select
import shutil
import socket
import ssl
import struct
import time

import httpx
import pytest
from clusters import PATHS, Refusal, command, eventually, frame, refusal
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

pytestmark = pytest.mark.live
EMPTY_HTTP2_SETTINGS = bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])
# The bytes that a client may send before its first request: a fixed string, and its settings.
MAX_HTTP2_PREFACE = 100


def issue(cluster, name, file, days=1, other_names=()):
    """Writes a key, and a certificate from the cluster's authority. Returns its serial number."""
    authority = x509.load_pem_x509_certificate((cluster.directory / "ca.pem").read_bytes())
    key, now, pem = (
        ec.generate_private_key(ec.SECP256R1()),
        datetime.datetime.now(datetime.UTC),
        serialization.Encoding.PEM,
    )
    certificate = (
        x509.CertificateBuilder(
            authority.subject,
            x509.Name.from_rfc4514_string(f"CN={name}"),
            key.public_key(),
            x509.random_serial_number(),
            now - datetime.timedelta(days=9),
            now + datetime.timedelta(days=days),
        )
        .add_extension(x509.SubjectAlternativeName([x509.DNSName(name), *other_names]), False)
        .add_extension(
            x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(
                authority.extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value
            ),
            False,
        )
        .sign(
            serialization.load_pem_private_key((cluster.directory / "ca.key").read_bytes(), None), hashes.SHA256()
        )
    )
    (cluster.directory / f"{file}.pem").write_bytes(certificate.public_bytes(pem))
    (cluster.directory / f"{file}.key").write_bytes(
        key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )
    return certificate.serial_number


def overheard(make):
    """The first batch that n2 sends to n1 in a cluster of two nodes with the name `pair`."""
    other = make("http1", nodes=2, cluster="pair")
    with socket.create_server(("127.0.0.1", other.port + 100)) as listener:
        other.start(2)
        with listener.accept()[0].makefile("rb") as request:
            while request.readline().strip():
                pass
            return request.read(65)


def test_a_batch_is_accepted_once_and_only_from_its_sender(make, transport):
    batch = overheard(make)
    cluster = make(transport, nodes=2, tls=True, cluster="pair").start(1)
    assert refusal(cluster.exchange, 1, batch) == "permission_denied"
    cluster.identity = cluster.directory / "n2"
    assert cluster.exchange(1, batch).startswith(b"FLBA")
    assert refusal(cluster.exchange, 1, batch) == "conflict"
    assert refusal(cluster.exchange, 1, frame(bytes(8) + batch[40:])) == "permission_denied"
    assert (
        refusal(cluster.exchange, 1, frame(batch[32:56] + struct.pack("<I", 99) + batch[60:]))
        == "permission_denied"
    )
    assert refusal(cluster.exchange, 1, batch[:-1] + b"\xff") == "invalid_argument"
    assert [cluster.refusals(reason) for reason in ("wrong_name", "replayed", "wrong_cluster", "malformed")] == [
        1,
        1,
        2,
        1,
    ]


def test_malformed_and_oversized_requests(make, transport):
    cluster, noise = make(transport, nodes=1).start(), random.Random(1)
    for name, path in PATHS.items():
        for body in (b"\x0f" + noise.randbytes(40), b'{"key": ' + b"[" * 5_000):
            assert refusal(cluster.send, 1, f"/faultline.v1.KeyValue/{name}", path, body) == "invalid_argument"
    assert cluster.refusals("malformed") == 2 * len(PATHS)
    with pytest.raises(Refusal):
        cluster.send(
            1, "/faultline.v1.KeyValue/Put", "/v1/put", bytes(17 << 20 if transport == "grpc" else 4 << 20)
        )
    eventually(lambda: cluster.refusals("too_large") + cluster.refusals("malformed") == 2 * len(PATHS) + 1)
    cluster.call("Put", key=b"alive")


@pytest.mark.parametrize("timeout", ["-1S", "99999999H", "0n", "S", "1"])
def test_an_odd_grpc_timeout_does_not_stop_the_node(make, timeout):
    cluster = make(nodes=1).start()
    with (
        httpx.Client(http1=False, http2=True, trust_env=False) as client,
        contextlib.suppress(httpx.RemoteProtocolError),
    ):
        headers = {"content-type": "application/grpc", "te": "trailers", "grpc-timeout": timeout}
        client.post(
            f"http://127.0.0.1:{cluster.port}/faultline.v1.KeyValue/Status", headers=headers, content=bytes(5)
        )
    cluster.call("Put", key=b"alive")


def test_garbage_and_silent_and_slow_connections_are_closed(make):
    cluster = make(nodes=1, max_connections=16).start()
    ports = (cluster.port, cluster.port + 100)

    def connect(port):
        return socket.create_connection(("127.0.0.1", port), timeout=30)

    def is_closed(connection):
        try:
            return bool(select.select([connection], [], [], 0)[0]) and not connection.recv(4096)
        except ConnectionError:
            return True

    garbage, silent, slow = ([connect(port) for port in ports] for _ in range(3))
    for connection in garbage:
        connection.send(b"\x00\xff" * 100)
    for letters in zip(b"PRI * HTTP/2.0\r\n", b"GET /healthz HTTP/1.1"):
        sending = [
            connection.send(bytes([letter]))
            for connection, letter in zip(slow, letters)
            if not is_closed(connection)
        ]
        time.sleep(1 if sending else 0)
    eventually(lambda: all([is_closed(each) for each in garbage + silent + slow]), within=15)
    assert [cluster.refusals(reason) for reason in ("malformed", "idle", "too_slow")] == [2, 2, 2]
    crowd = [connect(port) for port in ports * 20]
    eventually(lambda: sum(map(is_closed, crowd)) >= 24)
    cluster.call("Put", key=b"still admitted")
    for connection in crowd:
        connection.close()
    eventually(
        lambda: cluster.refusals("too_many_connections") >= 24 and cluster.metric(1, "connections_open") == 1
    )


def test_wrong_certificates(make, transport):
    cluster = make(transport, nodes=1, tls=True, clients=["client"]).start()
    issue(cluster, "client", "expired", days=-1)
    issue(cluster, "stranger", "stranger")
    for cluster.identity in (None, cluster.directory / "expired", make(tls=True).identity):
        assert refusal(cluster.call, "Status", 1) == "connection_lost"
    cluster.identity = cluster.directory / "stranger"
    assert refusal(cluster.call, "Status", 1) == refusal(cluster.exchange, 1, b"") == "permission_denied"
    cluster.identity = cluster.directory / "client"
    assert cluster.refusals("tls_handshake") >= 3 and cluster.refusals("wrong_name") == 2


@pytest.mark.parametrize("name", ["n2", "*"])
def test_a_server_with_the_right_address_and_the_wrong_name_gets_no_request(make, transport, name):
    cluster = make(transport, nodes=1, tls=True)
    issue(cluster, name, "other", other_names=[x509.IPAddress(ipaddress.ip_address("127.0.0.1"))])
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(cluster.directory / "other.pem", cluster.directory / "other.key")
    context.set_alpn_protocols(["http/1.1" if transport == "http1" else "h2"])

    def overhear(listener):
        received = b""
        with listener.accept()[0] as connection, contextlib.suppress(OSError):
            connection.settimeout(5)
            with context.wrap_socket(connection, server_side=True) as stream:
                if transport != "http1":
                    stream.send(EMPTY_HTTP2_SETTINGS)
                while data := stream.recv(4096):
                    received += data
        return received

    port = cluster.port + 100 * (transport != "grpc")
    with socket.create_server(("127.0.0.1", port)) as listener, concurrent.futures.ThreadPoolExecutor() as pool:
        listener.settimeout(60)
        received = pool.submit(overhear, listener)
        done = cluster.kv("status", timeout="2s")
        assert len(received.result()) <= MAX_HTTP2_PREFACE * (transport != "http1")
    assert done.returncode == 69 and "does not have the name n1" in done.stdout + done.stderr


def test_certificates_and_authorities_are_reloaded(make, transport):
    cluster = make(transport, nodes=1, tls=True).start()

    def served():
        context = cluster.context()
        context.check_hostname = False
        with context.wrap_socket(
            socket.create_connection(("127.0.0.1", cluster.port + 100 * (transport != "grpc")))
        ) as connection:
            return int(connection.getpeercert()["serialNumber"], 16)

    first = served()
    shutil.copy(cluster.directory / "client.key", cluster.directory / "n1.key")
    eventually(lambda: "credentials_kept" in cluster.log(1))
    assert served() == first
    # The client verifies the server's node identity.
    for name, code in (("n9", 69), ("n1", 0)):
        serial = issue(cluster, name, "n1")
        eventually(lambda: served() == serial)
        assert cluster.kv("status").returncode == code
    for file in make(nodes=1, tls=True).directory.glob("*.[pk]e[my]"):
        shutil.copy(file, cluster.directory)
    assert cluster.kv("put", "a", "b").returncode == 0


@pytest.mark.parametrize("transport", ["grpc", "http1"])
def test_token_authentication(make, transport):
    cluster, token = make(transport, nodes=2, token_file="token"), secrets.token_hex()
    (cluster.directory / "token").write_text(token + "\n")
    cluster.headers = {"authorization": f"Bearer {token}"}
    cluster.start().call("Put", key=b"a")
    assert cluster.kv("get", "a", timeout="2s").returncode == 77
    assert cluster.refusals("wrong_token") > 0
    cluster.configure("client", token_file="token")
    (cluster.directory / "token").write_text(secrets.token_hex())
    assert cluster.kv("put", "a", "b").returncode == 0
    eventually(
        lambda: cluster.http(1, "/metrics").status_code == 401 and cluster.http(1, "/healthz").status_code == 200
    )


def test_cross_origin_writes_are_rejected(make):
    cluster = make(nodes=1).start()
    for header in ({"origin": "http://example.org"}, {"host": "127.0.0.1.example.org"}):
        assert cluster.http(1, "/v1/put", header, json={"key": "YQ=="}).status_code == 403


@pytest.mark.parametrize(
    "settings, code, message",
    [
        ({"listen": {"grpc": "0.0.0.0:1", "http": "127.0.0.1:2"}}, 65, "0.0.0.0:1 is not a loopback address"),
        ({"transport": "http2"}, 65, "expected a `tls` section"),
        ({"recrod": "a"}, 65, "did you mean 'record'?"),
        ({"name": "n2"}, 65, "the directory is for {name: n1"),
        ({"raft": {}}, 65, "raft.voters: n1 n2"),
        ({"data": "elsewhere"}, 74, "no data directory"),
    ],
)
def test_a_node_rejects_an_unsafe_configuration(make, settings, code, message):
    cluster = make(nodes=1, spares=1).start()
    cluster.stop(1)
    cluster.configure("n1", **settings)
    done = command("node", "--config", cluster.directory / "n1.yaml")
    assert done.returncode == code and message in done.stderr and done.stderr.count("\n") == 1


def test_two_processes_cannot_share_a_directory_or_a_port(make):
    cluster = make(nodes=1).start()
    assert (
        "another process is using this data directory"
        in command("node", "--config", cluster.directory / "n1.yaml").stderr
    )
    cluster.configure("n1", data="other")
    assert "Address already in use" in command("node", "--new", "--config", cluster.directory / "n1.yaml").stderr


def test_a_node_with_a_full_disk_exits_and_keeps_acknowledged_writes(make):
    cluster = make(nodes=1).start(preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (100_000, 100_000)))
    cluster.call("Put", key=b"kept", value=bytes(60_000))
    assert refusal(cluster.call, "Put", key=b"torn", value=bytes(60_000)) in (
        "connection_lost",
        "deadline_exceeded",
    )
    assert cluster.processes[1].wait(60) == 74 and "cannot write: File too large" in cluster.log(1)
    assert [pair.key for pair in cluster.start().call("Scan").pairs] == [b"kept"]


def test_a_follower_that_lost_the_end_of_its_log_gets_it_again_from_the_same_leader(make):
    cluster = make().start()
    leader, (damaged, other) = cluster.leader(), cluster.followers()
    index = cluster.call("Put", key=b"a", value=b"1").index
    cluster.call("Get", damaged, key=b"a", consistency="SESSION", min_index=index)
    time.sleep(0.5)
    cluster.stop(damaged)
    segment = max((cluster.directory / f"n{damaged}/files").glob("*.wal"))
    os.truncate(segment, segment.stat().st_size - 5)
    cluster.start(damaged)
    eventually(lambda: cluster.http(damaged, "/readyz").status_code == 200)
    assert cluster.call("Status", damaged).applied >= index
    cluster.stop(other)
    assert cluster.call("Put", leader, key=b"a", value=b"2").index == index + 1


@pytest.mark.parametrize("restarts", [1, 2])
def test_a_follower_that_is_restored_from_a_backup_catches_up_under_the_same_leader(make, restarts):
    cluster = make().start()
    leader, (restored, other) = cluster.leader(), cluster.followers()
    data, backup = cluster.directory / f"n{restored}", cluster.directory / "backup"
    cluster.stop(restored)
    shutil.copytree(data, backup)
    for _ in range(restarts):
        cluster.start(restored)
        index = cluster.call("Put", key=b"a", value=b"1").index
        cluster.call("Get", restored, key=b"a", consistency="SESSION", min_index=index)
        time.sleep(0.5)
        cluster.stop(restored)
    shutil.rmtree(data)
    shutil.copytree(backup, data)
    cluster.start(restored)
    eventually(lambda: cluster.call("Status", restored).applied >= index)
    cluster.stop(other)
    assert cluster.call("Put", leader, key=b"a", value=b"2").index == index + 1


def test_a_damaged_log_is_repaired_by_the_leader(make):
    cluster, value = make().start(), os.urandom(100)
    index = cluster.call("Put", key=b"a", value=value).index
    node = cluster.followers()[0]
    cluster.call("Get", node, key=b"a", consistency="SESSION", min_index=index)
    cluster.stop(node, 15)
    segment = next((cluster.directory / f"n{node}/files").glob("*.wal"))
    segment.write_bytes(segment.read_bytes()[:-20] + b"damage".center(20))
    cluster.start(node)
    assert cluster.call("Get", node, key=b"a", consistency="SESSION", min_index=index).value == value
    assert "impaired" in cluster.log(node)
    eventually(lambda: not cluster.call("Status", node).impaired)
