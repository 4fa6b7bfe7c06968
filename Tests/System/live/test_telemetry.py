"""OTLP over each transport, decoded by the official protobufs."""

import collections
import concurrent.futures
import copy
import gzip
import http.server
import json
import threading
import types

import grpc
import pytest
from check_trace import to_protobuf_json
from clusters import command, eventually, free_port
from google.protobuf import json_format
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import (
    ExportTraceServiceRequest,
    ExportTraceServiceResponse,
)
from support import FAULTLINE

pytestmark = pytest.mark.live


@pytest.fixture(params=["http/protobuf", "http/json", "grpc"])
def receiver(request):
    """An OTLP receiver that merges all requests. The first gets a retryable error, and the rest get `answer`."""
    found = types.SimpleNamespace(
        protocol=request.param,
        traces=ExportTraceServiceRequest(),
        metrics=ExportMetricsServiceRequest(),
        calls=0,
        answer=ExportTraceServiceResponse(),
        port=free_port(),
    )
    found.url = f"http://127.0.0.1:{found.port}"

    def take(message, body):
        found.calls += 1
        if found.calls == 1:
            return None
        if found.protocol == "http/json":
            message.MergeFrom(json_format.ParseDict(to_protobuf_json(json.loads(body)), type(message)()))
            return json_format.MessageToJson(found.answer).encode()
        message.MergeFromString(body)
        return found.answer.SerializeToString()

    def service(name, message):
        def export(body, context):
            return (
                context.abort(grpc.StatusCode.UNAVAILABLE, "busy")
                if (answer := take(message, body)) is None
                else answer
            )

        return grpc.method_handlers_generic_handler(
            f"opentelemetry.proto.collector.{name}", {"Export": grpc.unary_unary_rpc_method_handler(export)}
        )

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            assert self.headers["Content-Type"] == (
                "application/json" if found.protocol == "http/json" else "application/x-protobuf"
            )
            answer = take(
                getattr(found, self.path.removeprefix("/v1/")),
                gzip.decompress(self.rfile.read(int(self.headers["Content-Length"]))),
            )
            self.send_response(503 if answer is None else 200)
            self.end_headers()
            self.wfile.write(answer or b"")

    if found.protocol == "grpc":
        services = [
            service("trace.v1.TraceService", found.traces),
            service("metrics.v1.MetricsService", found.metrics),
        ]
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), services)
        server.add_insecure_port(f"127.0.0.1:{found.port}")
        server.start()
        yield found
        server.stop(0)
    else:
        with http.server.HTTPServer(("127.0.0.1", found.port), Handler) as server:
            threading.Thread(target=server.serve_forever, args=(0.01,)).start()
            yield found
            server.shutdown()


def data_points(request):
    """Each point's time, and the point with all that describes it, regardless of how the points are grouped."""
    for resource in request.resource_metrics:
        for scope in resource.scope_metrics:
            for metric in scope.metrics:
                kind = metric.WhichOneof("data")
                empty = copy.deepcopy(metric)
                getattr(empty, kind).ClearField("data_points")
                context = [resource.schema_url, scope.schema_url]
                context += [part.SerializeToString() for part in (resource.resource, scope.scope, empty)]
                for point in getattr(metric, kind).data_points:
                    yield point.time_unix_nano, *context, point.SerializeToString()


def test_exported_telemetry_matches_the_run_artifacts(receiver, tmp_path):
    for scenario, more in (
        ("scenarios/raft/leader-crash", "histograms: exponential"),
        ("scenarios/failing/leader-answers-by-itself", "tail: {}"),
    ):
        rate = ["--set=workload.rate=2/s"] * scenario.startswith("scenarios/raft")
        command(
            "run",
            f"{scenario}.yaml",
            "--out",
            tmp_path,
            f"--set=telemetry={{interval: 5s, {more}}}",
            *rate,
            program=FAULTLINE,
        )
    directories = list(tmp_path.glob("*/*"))
    export = ["export", *directories, "--otlp", receiver.url, "--protocol", receiver.protocol]
    done = command(*export)
    assert len(directories) == 2 and done.returncode == 0 and "retrying" in done.stderr, done.stderr
    for name, received in (("trace", receiver.traces), ("metrics", receiver.metrics)):
        stored = type(received)()
        for line in (line for directory in directories for line in open(directory / f"{name}.otlp.jsonl")):
            stored.MergeFrom(json_format.ParseDict(to_protobuf_json(json.loads(line)), type(received)()))
        if name == "metrics":
            stored, received = (collections.Counter(data_points(request)) for request in (stored, received))
            assert stored
        else:
            assert stored.ByteSize() > 0
        assert (received == stored) is True
    receiver.answer = ExportTraceServiceResponse(partial_success={"rejected_spans": 1, "error_message": "too old"})
    done = command(*export, "--only", "traces")
    assert done.returncode == 74 and "too old" in done.stderr


def test_the_trace_of_a_caller_continues_to_the_follower(make, receiver):
    is_grpc = receiver.protocol == "grpc"
    cluster = make(
        "grpc" if is_grpc else "http1", nodes=2, otlp=receiver.url, otlp_protocol=receiver.protocol
    ).start()
    leader = cluster.leader()
    cluster.call("Put", key=b"first")
    for trace, flags in (("ab", "01"), ("ef", "00")):
        cluster.headers = {"traceparent": f"00-{trace * 16}-{'cd' * 8}-{flags}"}
        cluster.call("Put", leader, key=b"a")
    assert [cluster.stop(node, 15) for node in (1, 2)] == [0, 0]

    def spans(trace):
        return {
            span.name: span
            for each in receiver.traces.resource_spans
            for span in each.scope_spans[0].spans
            if span.trace_id.hex() == trace * 16
        }

    chain = [
        spans("ab")[name]
        for name in (
            "faultline.v1.KeyValue/Put" if is_grpc else "POST /v1/put",
            "raft.propose",
            "raft.replicate",
            "raft.append",
        )
    ]
    assert [span.parent_span_id for span in chain] == [b"\xcd" * 8] + [span.span_id for span in chain[:-1]]
    attributes = {each.key: each.value.string_value or each.value.int_value for each in chain[0].attributes}
    expected = (
        {"rpc.method": "Put", "rpc.grpc.status_code": 0}
        if is_grpc
        else {"http.route": "/v1/put", "http.response.status_code": 200}
    )
    assert expected.items() <= attributes.items() and not spans("ef")
    names = {each.scope_metrics[0].metrics[0].name for each in receiver.metrics.resource_metrics}
    assert {
        "faultline_request_duration_seconds",
        "faultline_raft_commit_index",
        "faultline_disk_sync_duration_seconds",
    } <= names


def test_a_node_keeps_serving_when_its_receiver_is_down(make):
    cluster = make(nodes=1, otlp=f"http://127.0.0.1:{free_port()}").start()
    cluster.call("Put", key=b"a")
    eventually(lambda: cluster.metric(1, "spans_dropped_total") > 0 and "export_failed" in cluster.log(1))
