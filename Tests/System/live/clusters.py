"""Starts live nodes, and talks to them with third-party clients: grpcio and httpx."""

import itertools
import json
import os
import pathlib
import random
import socket
import ssl
import struct
import subprocess
import sys
import time
import zlib

import grpc
import httpx
import jsonschema
import pytest
from google.protobuf import json_format
from prometheus_client.openmetrics.parser import text_string_to_metric_families
from ruamel.yaml import YAML
from support import LIVE, ROOT

API = ROOT / "Sources/Live/LiveProtocol/api"
TRANSPORTS = ["grpc", "http1", "http2"]

sys.path.append(str(API))
kv = grpc.protos("kv.proto")
OPENAPI_FILE = API.parents[1] / "Live/Node/openapi.yaml"
OPENAPI = YAML(typ="safe").load(OPENAPI_FILE)
PATHS = {item["post"]["operationId"]: path for path, item in OPENAPI["paths"].items() if "post" in item}


def command(*words, program=None, input=None):
    """Runs `faultline live`, or another program."""
    start = [program] if program else LIVE
    return subprocess.run(
        [*start, *map(str, words)], cwd=ROOT, input=input, capture_output=True, text=True, timeout=600
    )


def background(*words, log, **options):
    """Starts a server that is killed when this process exits for any reason."""
    with open(log, "a") as file:
        return subprocess.Popen(
            [*LIVE, *map(str, words)],
            stdin=subprocess.PIPE,
            stdout=file,
            stderr=file,
            env=os.environ | {"FAULTLINE_LIVE_CHILD": "1"},
            **options,
        )


def rejects(directory: pathlib.Path, *words: object) -> tuple[int, str]:
    """Runs a command that must fail and change nothing in `directory`. Returns its exit code and its one message."""

    def contents() -> dict[pathlib.Path, tuple[int, int, bytes | bool]]:
        return {
            path: (path.lstat().st_mode, path.lstat().st_mtime_ns, path.is_file() and path.read_bytes())
            for path in [directory, *directory.rglob("*")]
        }

    before = contents()
    # A server that starts by mistake is killed at the timeout.
    done = subprocess.run(
        [*LIVE, *map(str, words)], cwd=ROOT, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=20
    )
    assert done.returncode != 0 and done.stderr.count("\n") == 1, done.stderr
    assert contents() == before
    return done.returncode, done.stderr


def eventually(look, within=60):
    """Polls until the result is truthy, and returns it."""
    deadline = time.monotonic() + within
    while True:
        try:
            if found := look():
                return found
            assert time.monotonic() < deadline, f"timed out after {within} s"
        except (Refusal, httpx.TransportError):
            if time.monotonic() > deadline:
                raise
        time.sleep(0.05)


# Each pytest-xdist worker has its own port range.
FIRST_PORT = 10_000 + 4000 * (int(os.environ.get("PYTEST_XDIST_WORKER", "gw0")[2:]) % 5) + random.randrange(1000)


def free_port(ports=itertools.count(FIRST_PORT, 7)):
    """Returns the first of several free ports below the ephemeral range."""

    def is_free(port):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) != 0

    return next(
        port for port in ports if all(is_free(port + node + more) for node in range(5) for more in (0, 100))
    )


def frame(content, name=b"FLBA", version=1):
    header = name + struct.pack("<BBxxQQI", version, 0, len(content), len(content), zlib.crc32(content))
    return header + struct.pack("<I", zlib.crc32(header)) + content


class Refusal(Exception):
    def __init__(self, code, leader=None):
        self.code, self.leader = code, leader


def refusal(call, *arguments, **more):
    with pytest.raises(Refusal) as caught:
        call(*arguments, **more)
    return caught.value.code


class Cluster:
    """A cluster of live nodes, numbered from 1. `settings` go into every node's configuration file."""

    def __init__(self, directory, transport, nodes=3, spares=0, tls=False, raft={}, **settings):
        self.directory, self.transport, self.port, self.processes = directory, transport, free_port(), {}
        self.tls, self.headers, self.identity = tls or transport == "http2", {}, directory / "client"
        done = command(
            "init",
            directory,
            "--nodes",
            nodes,
            "--spares",
            spares,
            "--port",
            self.port,
            "--transport",
            transport,
            *["--tls"] * tls,
        )
        assert done.returncode == 0, done.stderr
        # Long timeouts keep the leader the same on a busy machine.
        timing = {"election_timeout": "1500ms..2500ms", "heartbeat": "150ms", "initial_state": {"leader": "n1"}}
        for node in range(1, nodes + spares + 1):
            self.configure(
                f"n{node}", raft={"voters": [f"n{each + 1}" for each in range(nodes)]} | timing | raft, **settings
            )
        self.voters = range(1, nodes + 1)

    def configure(self, file, **settings):
        path = self.directory / f"{file}.yaml"
        YAML().dump(dict(YAML().load(path)) | settings, path)

    def start(self, *nodes, **options):
        for node in nodes or reversed(self.voters):
            self.processes[node] = background(
                "node", "--config", self.directory / f"n{node}.yaml", log=self.directory / f"n{node}.log", **options
            )
            eventually(lambda: self.call("Status", node) and self.http(node, "/healthz"))
        return self

    def stop(self, node, signal=9):
        process = self.processes.pop(node)
        process.send_signal(signal)
        return process.wait(60)

    def log(self, node):
        return (self.directory / f"n{node}.log").read_text()

    def leader(self):
        return eventually(
            lambda: next((node for node in self.processes if self.call("Status", node).role == "leader"), None)
        )

    def followers(self):
        leader = self.leader()
        others = [node for node in self.processes if node != leader]
        eventually(lambda: all(self.call("Status", node).leader == f"n{leader}" for node in others))
        return others

    def kv(self, *words, timeout="30s", input=None):
        return command("kv", *words, "--config", self.directory / "client.yaml", "--timeout", timeout, input=input)

    def context(self):
        context = ssl.create_default_context(cafile=self.directory / "ca.pem")
        if self.identity:
            context.load_cert_chain(f"{self.identity}.pem", f"{self.identity}.key")
        return context

    def http(self, node, path, headers={}, **body):
        with httpx.Client(
            verify=self.tls and self.context(), http2=self.transport == "http2", trust_env=False, timeout=60
        ) as client:
            url = f"http{'s' * self.tls}://127.0.0.1:{self.port + 99 + node}{path}"
            response = client.request("POST" if body else "GET", url, headers=self.headers | headers, **body)
            assert response.http_version == ("HTTP/2" if self.transport == "http2" else "HTTP/1.1")
            return response

    def channel(self, node):
        target, options = (
            f"127.0.0.1:{self.port + node - 1}",
            [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)],
        )
        if not self.tls:
            return grpc.insecure_channel(target, options)
        files = [self.directory / "ca.pem"] + [
            f"{self.identity}.{suffix}" for suffix in ("key", "pem") if self.identity
        ]
        return grpc.secure_channel(
            target, grpc.ssl_channel_credentials(*(pathlib.Path(file).read_bytes() for file in files)), options
        )

    def send(self, node, grpc_path, http_path, body, timeout=30):
        """Sends bytes over the cluster's transport, and returns the response bytes."""
        try:
            if self.transport == "grpc":
                with self.channel(node) as channel:
                    return channel.unary_unary(grpc_path)(
                        body, timeout=timeout, metadata=list(self.headers.items())
                    )
            response = self.http(node, http_path, {"faultline-timeout": f"{timeout}s"}, content=body)
        except grpc.RpcError as error:
            trailers = dict(error.trailing_metadata() or [])
            code = "deadline_exceeded" if error.code() == grpc.StatusCode.DEADLINE_EXCEEDED else "connection_lost"
            raise Refusal(trailers.get("faultline-error", code), trailers.get("faultline-leader")) from error
        except (httpx.TransportError, ssl.SSLError) as error:
            raise Refusal("connection_lost") from error
        if response.status_code != 200:
            error = response.json()
            assert (
                f"{response.status_code} {error['code']}"
                in OPENAPI["components"]["responses"]["Error"]["description"]
            )
            raise Refusal(error["code"], error.get("leader"))
        return response.content

    def exchange(self, node, batch):
        return self.send(node, "/faultline.v1.Internal/Exchange", "/internal/exchange", batch, timeout=3)

    def call(self, name, node=None, timeout=30, **fields):
        """Calls an API method, by default on the leader."""
        method = kv.DESCRIPTOR.services_by_name["KeyValue"].methods_by_name[name]
        request, response = getattr(kv, method.input_type.name)(**fields), getattr(kv, method.output_type.name)
        body = request.SerializeToString() if self.transport == "grpc" else json_format.MessageToJson(request)
        answer = self.send(node or self.leader(), f"/faultline.v1.KeyValue/{name}", PATHS[name], body, timeout)
        if self.transport == "grpc":
            return response.FromString(answer)
        schema = OPENAPI["paths"][PATHS[name]]["post"]["responses"]["200"]["content"]["application/json"]["schema"]
        jsonschema.Draft202012Validator(schema | {"components": OPENAPI["components"]}).validate(json.loads(answer))
        return json_format.Parse(answer, response())

    def metric(self, node, name, **labels):
        samples = [
            sample
            for family in text_string_to_metric_families(self.http(node, "/metrics").text)
            for sample in family.samples
        ]
        return sum(
            each.value
            for each in samples
            if each.name == f"faultline_{name}" and labels.items() <= each.labels.items()
        )

    def refusals(self, reason, node=1):
        return self.metric(node, "refusals_total", reason=reason)

    def end(self):
        crashed = {node: self.log(node) for node, process in self.processes.items() if process.poll() is not None}
        for node in list(self.processes):
            self.stop(node)
        assert not crashed
