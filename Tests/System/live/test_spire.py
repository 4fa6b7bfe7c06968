"""Tests the embedded SPIRE server with `spiffe`, OpenSSL and grpcio, and live nodes that use its SVIDs."""

import contextlib
import datetime
import http.client
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import socketserver
import ssl
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest
import spiffe
from clusters import background, command, eventually, free_port
from cryptography.hazmat.primitives import serialization
from pki import API, Party, openssl, pem
from spiffe._proto import workload_pb2
from support import FAULTLINE, LIVE, ROOT

pytestmark = pytest.mark.live
DOMAIN = spiffe.TrustDomain("example.org")
HEADER = ("workload.spiffe.io", "true")


class Server:
    def __init__(self, *options):
        # Unix socket paths have a short length limit.
        self.directory, self.port, self.options = pathlib.Path(tempfile.mkdtemp(dir="/tmp")), free_port(), options
        self.socket, self.tcp = f"unix://{self.directory}/workload.sock", f"tcp://127.0.0.1:{self.port}"
        self.start()

    def start(self):
        self.process = background(
            "spire",
            "serve",
            "--data",
            self.directory,
            "--listen",
            f"127.0.0.1:{self.port}",
            "--http",
            f"127.0.0.1:{self.port + 1}",
            "--workload-api",
            f"tcp://127.0.0.1:{self.port + 2}",
            *self.options,
            log=self.directory / "log",
        )
        eventually(lambda: self.attempt("health").returncode == 0)

    def kill(self):
        assert self.process.poll() is None, (self.directory / "log").read_text()
        self.process.kill()
        self.process.wait()

    def attempt(self, *words, input=None):
        where = (
            ["--endpoint", self.socket]
            if words[0] == "fetch"
            else []
            if "--server" in words
            else ["--server", self.directory / "admin.sock"]
        )
        return command("spire", *words, *where, input=input)

    def __call__(self, *words, input=None):
        done = self.attempt(*words, input=input)
        assert done.returncode == 0, done.stderr
        return [json.loads(line) if line[0] in '{"' else line for line in done.stdout.splitlines()]

    def bundle(self, domain="example.org"):
        (self.directory / "bundle.json").write_text(json.dumps(self("bundle", "show")[0]))
        return f"{domain}={self.directory}/bundle.json"

    def remote(self):
        return ["--server", self.tcp, "--trust", self.bundle()]


@pytest.fixture
def serve():
    servers = []
    yield lambda *options: servers.append(Server(*options)) or servers[-1]
    for server in servers:
        server.kill()
        assert all(line.startswith("time=") and len(line) < 200 for line in (server.directory / "log").open())
        shutil.rmtree(server.directory)


def test_the_spiffe_client_sees_svids_and_roots_rotate_before_they_expire(serve):
    server = serve("--svid-ttl", "5s", "--root-ttl", "30s")
    server("entry", "create", API)
    seen, bundles = [], []
    with spiffe.X509Source(socket_path=server.socket, timeout_in_seconds=30) as source:

        def look():
            context = source.get_x509_context()
            leaf, roots = (
                context.default_svid.leaf,
                context.x509_bundle_set.get_bundle_for_trust_domain(DOMAIN).x509_authorities,
            )
            assert (
                str(context.default_svid.spiffe_id) == API
                and context.default_svid.private_key.public_key() == leaf.public_key()
            )
            assert datetime.datetime.now(datetime.timezone.utc) < leaf.not_valid_after_utc
            leaf.verify_directly_issued_by(next(root for root in roots if root.subject == leaf.issuer))
            seen.append(leaf)
            bundles.append({root.subject.rfc4514_string() for root in roots})
            return "CN=root 1" not in bundles[-1]

        eventually(look)
    assert len(set(seen)) > 3 and seen[0].issuer != seen[-1].issuer
    assert any(leaf.issuer == seen[0].issuer and "CN=root 2" in bundle for leaf, bundle in zip(seen, bundles))


def test_the_spiffe_client_fetches_and_validates(serve):
    server = serve()
    server("entry", "create", API)
    with spiffe.WorkloadApiClient(server.socket) as client:
        assert str(client.fetch_x509_svid().spiffe_id) == API
        assert len(client.fetch_x509_bundles().get_bundle_for_trust_domain(DOMAIN).x509_authorities) == 1
        bundle = client.fetch_jwt_bundles().get_bundle_for_trust_domain(DOMAIN)
        for token in [client.fetch_jwt_svid({"db"}).token, *server("mint", API, "--audience", "db")]:
            assert str(spiffe.JwtSvid.parse_and_validate(token, bundle, {"db"}).spiffe_id) == API
            assert str(client.validate_jwt_svid(token, "db").spiffe_id) == API
            with pytest.raises(Exception, match="audience"):
                client.validate_jwt_svid(token, "other")


def test_a_workload_needs_the_header_and_all_selectors(serve):
    server, user = serve(), f"unix:uid:{os.geteuid()}"
    server("entry", "create", API, "--selector", user, "--selector", "unix:gid:54321")
    with grpc.insecure_channel(server.socket, [("grpc.default_authority", "localhost")]) as channel:

        def code(*metadata):
            return (
                channel.unary_stream("/SpiffeWorkloadAPI/FetchX509SVID")(b"", metadata=metadata, timeout=10)
                .code()
                .name
            )

        assert code() == "INVALID_ARGUMENT"
        assert code(HEADER) == code(HEADER, ("faultline-selector-bin", b"unix:gid:54321")) == "PERMISSION_DENIED"
    server("entry", "create", API + "/tcp", "--selector", "tcp:address:127.0.0.1")
    assert server.attempt("fetch").returncode == 77
    assert command("spire", "fetch", "--endpoint", f"tcp://127.0.0.1:{server.port + 2}").stdout.startswith(
        API + "/tcp,"
    )


def test_entries_have_individual_results_are_paginated_and_survive_a_kill(serve):
    server = serve()
    (entry,) = server("entry", "create", API, "--dns", "api")
    done = server.attempt(
        "entry", "create", API, API + "2", "spiffe://other.org/a", "spiffe://example.org/spire/server"
    )
    assert (done.returncode, done.stdout.count("\n"), done.stderr.count("error: ")) == (65, 1, 3)
    changed = server("entry", "update", entry["name"], "--ttl", "2m")
    assert changed == [entry | {"x509Lifetime": 120, "revision": 1}]
    server("entry", "create", *(f"{API}/{number}" for number in range(510)))
    bundle = server("bundle", "show")
    assert command("spire", "serve", "--data", server.directory).returncode == 74
    server.kill()
    server.start()
    assert (server("entry", "list", "--id", API), server("bundle", "show")) == (changed, bundle)
    assert server.attempt("entry", "delete", "absent", entry["name"]).returncode == 65
    assert len({each["name"] for each in server("entry", "list")}) == 511
    assert (server.directory / "state.json").stat().st_mode & 0o777 == 0o600


def test_tcp_needs_an_administrator_and_the_client_fails_over(serve, tmp_path):
    server, stranger = serve(), serve()
    remote = server.remote()
    (entry,) = server("entry", "create", API)
    server("fetch", "--write", tmp_path / "own")
    assert (tmp_path / "own/svid.key").stat().st_mode & 0o777 == 0o600
    stranger("mint", API, "--write", tmp_path / "foreign")

    def code(*words):
        return server.attempt("entry", "list", *words, *remote).returncode

    assert code("--as", tmp_path / "own") == 77
    server("entry", "update", entry["name"], "--admin")
    assert [code(), code("--as", tmp_path / "foreign"), code("--as", tmp_path / "own")] == [77, 77, 0]
    with socket.create_server(("127.0.0.1", 0)) as silent:
        others = [
            word
            for each in ["absent.sock", stranger.tcp, f"tcp://127.0.0.1:{silent.getsockname()[1]}"]
            for word in ("--server", each)
        ]
        assert code(*others, "--timeout", "3s", "--as", tmp_path / "own") == 0
    done = server.attempt("health", "--server", stranger.tcp, *remote)
    assert done.returncode == 69 and "trusted authority" in done.stdout and done.stdout.endswith(": serving\n")
    server("entry", "update", entry["name"], "--selector", "unix:uid:54321")
    assert code("--as", tmp_path / "own") == 77


def test_agents_attest_and_a_ban_shows_in_ocsp_and_the_crl(serve, tmp_path):
    root = Party("nodes")
    node = Party("node", root, ca=False)
    for name, party in {
        "root": root,
        "node": node,
        "same-key": Party("node", root, ca=False, key=node.key),
        "stranger": Party("node", Party("nodes"), ca=False),
    }.items():
        (tmp_path / f"{name}.pem").write_text(pem([party.der]))
        (tmp_path / f"{name}.key").write_bytes(
            party.key.private_bytes(
                serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
            )
        )
    server = serve("--node-roots", tmp_path / "root.pem")
    remote, svid, bundle = server.remote(), tmp_path / "svid.pem", tmp_path / "bundle.pem"

    def attest(certificate=None, key=None, token=None):
        words = (
            []
            if token
            else ["--certificate", tmp_path / f"{certificate}.pem", "--key", tmp_path / f"{key or certificate}.key"]
        )
        return server.attempt("agent", "attest", *words, "--write", tmp_path, *remote, input=token).returncode

    def statuses():
        text = openssl(
            "ocsp",
            "-issuer",
            bundle,
            "-CAfile",
            bundle,
            "-cert",
            svid,
            "-url",
            f"http://127.0.0.1:{server.port + 1}/ocsp/1",
            "-no_proxy",
            "127.0.0.1",
        )[1]
        assert "Response verify OK" in text and "WARNING" not in text
        own = command(
            "certs",
            "verify",
            svid,
            "--trust",
            f"example.org={bundle}",
            "--revocation",
            "hard-fail",
            "--fetch",
            "--nonce",
        )
        return (
            re.search(r"pem: (\w+)", text)[1],
            openssl("verify", "-CAfile", bundle, "-crl_check", "-crl_download", svid)[0],
            own.returncode,
        )

    (token,) = server("agent", "token")
    assert [attest(token="wrong"), attest(token=token), attest(token=token)] == [77, 0, 77]
    assert [attest("stranger"), attest("node", "stranger"), attest("node")] == [77, 77, 0]
    assert statuses() == ("good", 0, 0)
    agent = server("agent", "list")[1]["id"]
    server("agent", "evict", "--ban", agent)
    assert statuses() == ("revoked", 2, 1) and attest("node") == attest("same-key") == 77
    server("agent", "evict", agent)
    assert attest("node") == 0


def test_federation(serve):
    server, partner = serve(), serve("--trust-domain", "partner.org")
    assert server.attempt("entry", "create", API, "--federates-with", "partner.org").returncode == 65
    server("bundle", "set", partner.bundle("partner.org"))
    assert server("bundle", "list") == [{"partner.org": partner("bundle", "show")[0]}]
    server("entry", "create", API, "--federates-with", "partner.org")
    for kind in ["x509-bundles", "jwt-bundles"]:
        assert [name for line in server("fetch", kind) for name in line] == ["example.org", "partner.org"]
    with spiffe.WorkloadApiClient(server.socket) as client:
        assert len(client.fetch_x509_context().x509_bundle_set.bundles) == 2
        for token in partner("mint", "spiffe://partner.org/a", "--audience", "db") + server(
            "fetch", "jwt", "--audience", "db"
        ):
            client.validate_jwt_svid(token, "db")
    assert server.attempt("bundle", "delete", "partner.org").returncode == 65
    server("federation", "set", "partner.org", "https://partner.org/a")
    changed = server(
        "federation",
        "set",
        "partner.org",
        "https://partner.org/b",
        "--endpoint-id",
        "spiffe://partner.org/spire/server",
    )
    assert server("federation", "list") == changed and changed[0]["endpoint"].endswith("/b")
    server("federation", "delete", "partner.org")
    assert server("federation", "list") == []


KV = "spiffe://example.org/kv"


def start_with_svids(server, cluster, endpoint=None):
    for name in ["n1", "n2", "n3", "client"]:
        server("entry", "create", f"{KV}/{name}", "--dns", name)
        file = cluster.directory / f"{name}.yaml"
        file.write_text(re.sub(r"^tls:.*\n( .*\n)*", "", file.read_text(), flags=re.MULTILINE))
        cluster.configure(
            name,
            spiffe={"endpoint": endpoint or server.socket, "nodes": KV, "id": f"{KV}/client"},
            clients=[f"{KV}/client"],
        )
    for node in (3, 2, 1):
        cluster.processes[node] = background(
            "node", "--config", cluster.directory / f"n{node}.yaml", log=cluster.directory / f"n{node}.log"
        )
    eventually(
        lambda: cluster.kv("put", "a", "1").returncode == 0 and cluster.kv("status").stdout.count("follower") == 2
    )


def tls_as(server, name, directory, side=ssl.PROTOCOL_TLS_CLIENT):
    server("fetch", "--id", name, "--write", directory)
    context = ssl.SSLContext(side)
    context.check_hostname = False
    context.load_verify_locations(directory / "bundle.pem")
    context.load_cert_chain(directory / "svid.pem", directory / "svid.key")
    return context


def put(connection):
    """Writes over the given connection. Returns the status and location, or None if the connection is closed."""
    try:
        connection.request("POST", "/v1/put", '{"key": "YQ=="}')
        response = connection.getresponse()
        response.read()
        return response.status, response.getheader("location")
    except (OSError, http.client.HTTPException):
        return None


def connect(cluster, node, context):
    connection = http.client.HTTPSConnection("127.0.0.1", cluster.port + 99 + node, context=context, timeout=30)
    connection.connect()
    connection.auto_open = False
    return connection


def test_revocation_closes_client_and_peer_connections(serve, make, transport, tmp_path):
    server, cluster = serve(), make(transport)
    start_with_svids(server, cluster)
    context = tls_as(server, f"{KV}/client", tmp_path / "client")
    answers = {node: put(connect(cluster, node, context)) for node in (1, 2, 3)}
    leader, revoked, other = sorted(answers, key=lambda node: answers[node][0])
    assert answers[other][1].startswith("https://")

    # A node that runs would close the connections itself.
    cluster.processes[revoked].send_signal(signal.SIGSTOP)
    server("entry", "delete", f"{KV}/n{revoked}")
    eventually(lambda: "revoked" in cluster.log(leader))
    cluster.processes[revoked].send_signal(signal.SIGCONT)
    connection = connect(cluster, leader, context)
    assert put(connection)[0] == 200
    cluster.stop(other)
    assert put(connection)[0] != 200, "the revoked node must not count toward the quorum"

    connection = connect(cluster, leader, context)
    server("entry", "delete", f"{KV}/client")
    eventually(lambda: put(connection) is None)


def test_a_node_uses_no_svid_while_its_entry_is_deleted(serve, make, transport, tmp_path):
    server, cluster = serve(), make(transport)
    start_with_svids(server, cluster)
    # This client has no CRL, as with real SPIRE.
    context = tls_as(server, f"{KV}/client", tmp_path / "client")
    connection = connect(cluster, 1, context)
    assert put(connection)

    server("entry", "delete", f"{KV}/n1")
    eventually(lambda: put(connection) is None)
    assert "credentials_withdrawn" in cluster.log(1)
    with pytest.raises(OSError):
        connect(cluster, 1, context)

    server("entry", "create", f"{KV}/n1", "--dns", "n1")
    eventually(lambda: "credentials_reloaded" in cluster.log(1).rpartition("credentials_withdrawn")[2])
    assert put(connect(cluster, 1, context))


def test_a_federated_root_with_an_unknown_key_is_skipped(serve, make, tmp_path):
    server, cluster = serve(), make("grpc")
    options = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-224", "-nodes", "-subj", "/O=partner"]
    openssl("req", "-x509", *options, "-keyout", tmp_path / "key", "-outform", "DER", "-out", tmp_path / "root")
    roots = {"spiffe://partner.org": (tmp_path / "root").read_bytes(), "spiffe://damaged.org": b"damaged"}
    # Concatenated messages are merged. The embedded server would not accept these bundles.
    addition = workload_pb2.X509SVIDResponse(federated_bundles=roots).SerializeToString()

    def relay(request, context):
        with grpc.insecure_channel(server.socket, [("grpc.default_authority", "localhost")]) as channel:
            call = channel.unary_stream("/SpiffeWorkloadAPI/FetchX509SVID")(request, metadata=[HEADER])
            context.add_callback(call.cancel)
            yield from (response + addition for response in call)

    methods = {"FetchX509SVID": grpc.unary_stream_rpc_method_handler(relay)}
    agent = grpc.server(
        ThreadPoolExecutor(16), [grpc.method_handlers_generic_handler("SpiffeWorkloadAPI", methods)]
    )
    endpoint = f"tcp://127.0.0.1:{agent.add_insecure_port('127.0.0.1:0')}"
    agent.start()
    try:
        start_with_svids(server, cluster, endpoint)
    finally:
        agent.stop(0)
    assert re.search("root_skipped.*partner.org", cluster.log(1))


@pytest.mark.parametrize("holder", ["kv/n1", "web"])
def test_a_client_sends_nothing_to_a_server_that_is_revoked_or_has_another_id(
    serve, make, transport, holder, tmp_path
):
    server, cluster = serve(), make(transport, nodes=1)
    server("entry", "create", f"spiffe://example.org/{holder}", "--dns", "n1")
    server("entry", "create", f"{KV}/client")
    context = tls_as(server, f"spiffe://example.org/{holder}", tmp_path / "holder", ssl.PROTOCOL_TLS_SERVER)
    context.set_alpn_protocols(["http/1.1" if transport == "http1" else "h2"])
    if holder == "kv/n1":
        server("entry", "delete", f"{KV}/n1")
    file = cluster.directory / "client.yaml"
    file.write_text(re.sub(r"^tls:.*\n( .*\n)*", "", file.read_text(), flags=re.MULTILINE))
    cluster.configure("client", spiffe={"endpoint": server.socket, "nodes": KV, "id": f"{KV}/client"})
    received = []

    class Handler(socketserver.BaseRequestHandler):
        def handle(self):
            received.append(b"")
            self.request.settimeout(1)
            with contextlib.suppress(OSError), context.wrap_socket(self.request, server_side=True) as connection:
                # The server's initial HTTP/2 SETTINGS frame.
                connection.sendall(b"\0\0\0\4\0\0\0\0\0" * (transport != "http1"))
                while data := connection.recv(4096):
                    received.append(data)

    port = cluster.port + (0 if transport == "grpc" else 100)
    with socketserver.TCPServer(("127.0.0.1", port), Handler) as impostor:
        threading.Thread(target=impostor.serve_forever).start()
        done = cluster.kv("put", "k", "v", timeout="3s")
        impostor.shutdown()
    # The HTTP/2 preface and SETTINGS frame are shorter than any request.
    assert done.returncode != 0 and received and max(map(len, received)) < 80 and b"POST" not in b"".join(received)
    assert "revoked" in done.stderr or "unexpected_id" in done.stderr


def test_live_nodes_follow_svid_rotation_and_close_connections_on_expiry(serve, make, transport, tmp_path):
    server, cluster, prefix = serve("--svid-ttl", "10s"), make(transport), KV
    start_with_svids(server, cluster)
    old = connect(cluster, 1, tls_as(server, f"{KV}/client", tmp_path / "client"))
    assert put(old)
    server.kill()
    server.start()
    time.sleep(12)
    assert cluster.kv("put", "a", "2").returncode == 0
    assert put(old) is None and cluster.log(1).count("credentials_reloaded") > 2
    assert all(cluster.log(node).count("role=leader") <= 1 for node in (1, 2, 3))

    server("entry", "create", API)
    cluster.configure("client", spiffe={"endpoint": server.socket, "nodes": prefix, "id": API})
    assert cluster.kv("get", "a", timeout="5s").returncode == 77


IDENTITY_SCENARIOS = sorted(
    [*ROOT.glob("scenarios/identity/*.yaml"), *ROOT.glob("Tests/Fixtures/Scenarios/identity/*.yaml")]
)


@pytest.mark.parametrize("scenario", IDENTITY_SCENARIOS, ids=lambda path: path.stem)
def test_real_and_symbolic_certificates_give_the_same_digest(scenario):
    """The digest covers every authentication decision and its reason, so both certificate models must agree."""
    words = ["run", scenario, "--format", "json", "--artifacts", "none", "--quiet"]
    symbolic, real = (
        json.loads(done.stdout)
        for done in [command(*words, program=FAULTLINE), command("sim", *words, "--set", "identity.fidelity=x509")]
    )
    assert (real["verdict"], real["digest"]) == ("pass", symbolic["digest"])


@pytest.mark.parametrize("page", ["how-to/spire"])
def test_documented_commands_print_the_documented_output(page, tmp_path):
    """An ellipsis in the documented output matches any text."""
    # Each command begins with `./faultline live`.
    (tmp_path / "faultline").write_text(f'#!/bin/sh\nshift\nexec {shlex.join(LIVE)} "$@"\n')
    (tmp_path / "faultline").chmod(0o700)
    examples, servers = (
        re.findall(r"^    \$ (.*)\n((?:    (?!\$).*\n)*)", (ROOT / f"docs/{page}.md").read_text(), re.MULTILINE),
        [],
    )
    assert len(examples) > 3
    try:
        for line, shown in examples:
            if line.endswith("&"):
                servers.append(background(*line.split()[2:-1], log=tmp_path / "log", cwd=tmp_path))
                continue
            done = subprocess.run(
                line,
                shell=True,
                cwd=tmp_path,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                timeout=60,
            )
            pattern = ".*".join(map(re.escape, re.sub("^    ", "", shown, flags=re.MULTILINE).split("…")))
            assert re.fullmatch(pattern, done.stdout, re.DOTALL) and "error: " not in done.stdout.replace(
                shown.strip(), ""
            ), line
    finally:
        for server in servers:
            server.kill()
