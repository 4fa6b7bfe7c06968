"""Tests `faultline export` against a receiver that decodes requests with the official Protobuf definitions."""

import collections
import email.utils
import gzip
import http.server
import json
import secrets
import shutil
import threading
import time

import pytest
from check_trace import to_protobuf_json
from google.protobuf import json_format
from opentelemetry.proto.collector.metrics.v1.metrics_service_pb2 import ExportMetricsServiceRequest
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest
from opentelemetry.sdk.metrics._internal.exponential_histogram.mapping.logarithm_mapping import LogarithmMapping
from support import faultline, lines, run, spans

pytestmark = pytest.mark.integrations
SIGNALS = {
    "/v1/traces": ("trace.otlp.jsonl", "resourceSpans", ExportTraceServiceRequest),
    "/v1/metrics": ("metrics.otlp.jsonl", "resourceMetrics", ExportMetricsServiceRequest),
}
Request = collections.namedtuple("Request", "path headers body at")


@pytest.fixture
def receiver():
    """An OTLP receiver that first returns the `queued_responses`, and then accepts every request.

    Each entry is (status, headers, body), or None to close the connection.
    """

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"]))
            body = gzip.decompress(body) if self.headers["Content-Encoding"] == "gzip" else body
            server.requests.append(Request(self.path, self.headers, body, time.time()))
            if answer := server.queued_responses.pop(0) if server.queued_responses else (200, {}, {}):
                self.send_response(answer[0])
                for header in answer[1].items():
                    self.send_header(*header)
                self.end_headers()
                self.wfile.write(json.dumps(answer[2]).encode())

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        server.requests, server.queued_responses = [], []
        server.export = lambda *arguments, **more: faultline(
            "export", *arguments, "--otlp", f"http://127.0.0.1:{server.server_port}", **more
        )
        server.resources = lambda path: [
            resource
            for request in server.requests
            if request.path == path
            for resource in json.loads(request.body)[SIGNALS[path][1]]
        ]
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.shutdown()


def stored(directory, path):
    return [resource for line in lines(directory / SIGNALS[path][0]) for resource in line[SIGNALS[path][1]]]


def items(resources, path):
    """Returns each span or data point with all that surrounds it. Metrics are sent in another order than stored."""
    if path == "/v1/traces":
        return resources
    found = []
    for resource in resources:
        (scope,) = resource["scopeMetrics"]
        for metric in scope["metrics"]:
            (form,) = (key for key, value in metric.items() if isinstance(value, dict))
            rest = metric | {form: metric[form] | {"dataPoints": None}}
            found += [[resource["resource"], scope["scope"], rest, point] for point in metric[form]["dataPoints"]]
    return sorted(
        found, key=lambda item: (json.dumps(item[:3]), str(item[3]["attributes"]), int(item[3]["timeUnixNano"]))
    )


@pytest.fixture(scope="module")
def directory(tmp_path_factory):
    telemetry = "telemetry={histograms: exponential, baggage: {odd: 'timeUnixNano\":\"1'}}"
    return run(tmp_path_factory.mktemp("run"), "scenarios/raft/leader-crash", "workload.rate=10/s", telemetry)


@pytest.mark.gate
def test_exported_telemetry_matches_the_run_artifacts(receiver, directory, tmp_path):
    directories = [directory, run(tmp_path, "scenarios/failing/leader-answers-by-itself", "telemetry.tail={}")]
    token = secrets.token_hex()
    variables = {"OTEL_EXPORTER_OTLP_HEADERS": f"authorization=Bearer%20{token}"}
    done = receiver.export(*directories, "--batch", 600, "--header", "x-tenant=a=b", env=variables)
    assert done.returncode == 0, done.stderr
    assert f"accepted {sum(len(spans(each)) for each in directories):,} of" in done.stderr
    for path in SIGNALS:
        expected = stored(directories[0], path) + stored(directories[1], path)
        assert items(receiver.resources(path), path) == items(expected, path)
    batches = [
        json.loads(body)["resourceMetrics"] for path, _, body, _ in receiver.requests if path == "/v1/metrics"
    ]
    times = [sorted(int(item[3]["timeUnixNano"]) for item in items(batch, "/v1/metrics")) for batch in batches]
    assert len(times) > 2 and sum(times, []) == sorted(sum(times, []))
    for path, headers, body, _ in receiver.requests:
        json_format.ParseDict(to_protobuf_json(json.loads(body)), SIGNALS[path][2]())
        assert 0 < body.count(b'"startTimeUnixNano"') <= 600
        assert (headers["Content-Type"], headers["Content-Encoding"]) == ("application/json", "gzip")
        assert (headers["Authorization"], headers["X-Tenant"]) == (f"Bearer {token}", "a=b")


def test_a_time_shift_changes_only_timestamps(receiver, directory):
    shifts, times = set(), []

    def compare(old, new, key=""):
        if key.endswith("UnixNano"):
            shifts.add(int(new) - int(old))
            times.append(int(new) / 1e9)
        elif isinstance(old, (dict, list)):
            assert len(old) == len(new)
            for inner in old if isinstance(old, dict) else range(len(old)):
                compare(old[inner], new[inner], str(inner))
        else:
            assert old == new

    before = time.time()
    assert receiver.export(directory, "--shift-to-now").returncode == 0
    for path in SIGNALS:
        compare(items(stored(directory, path), path), items(receiver.resources(path), path))
    assert len(shifts) == 1 and before - 1 <= max(times) <= receiver.requests[0].at


@pytest.mark.parametrize("answer", [None, *((status, {}, {}) for status in (429, 502, 503, 504))])
def test_a_temporary_failure_is_retried_with_backoff(receiver, directory, answer):
    receiver.queued_responses = [answer, answer]
    assert receiver.export(directory, "--only", "traces", "--batch", 100_000).returncode == 0
    first, second, third = receiver.requests
    assert first.body == second.body == third.body and second.at - first.at >= 0.4 and third.at - second.at >= 0.8


def test_retry_after_is_honored(receiver, directory):
    moment = int(time.time()) + 3
    receiver.queued_responses = [
        (503, {"Retry-After": email.utils.formatdate(moment, usegmt=True)}, {}),
        (429, {"retry-after": "2"}, {}),
    ]
    assert receiver.export(directory, "--only", "traces").returncode == 0
    assert receiver.requests[1].at >= moment and receiver.requests[2].at - receiver.requests[1].at >= 2


@pytest.mark.parametrize("status, headers", [(400, {}), (401, {}), (500, {}), (503, {"Retry-After": "3600"})])
def test_a_permanent_failure_aborts_the_export(receiver, directory, status, headers):
    receiver.queued_responses = [(status, headers, {"message": "no room"})]
    done = receiver.export(directory)
    assert (done.returncode, len(receiver.requests)) == (
        74,
        1,
    ) and f"returned HTTP {status} (no room)" in done.stderr


@pytest.mark.parametrize("rejected, code", [("7", 74), (7, 74), (0, 0)])
def test_a_partial_success_is_reported_and_not_retried(receiver, directory, rejected, code):
    receiver.queued_responses = [
        (200, {}, {"partialSuccess": {"rejectedSpans": rejected, "errorMessage": "too old"}})
    ]
    done = receiver.export(directory)
    assert (
        done.returncode == code
        and "too old" in done.stderr
        and f"accepted {len(spans(directory)) - int(rejected):,} of" in done.stderr
    )
    assert all(items(receiver.resources(path), path) == items(stored(directory, path), path) for path in SIGNALS)


def test_a_response_that_is_not_otlp_is_an_error(receiver, directory):
    receiver.queued_responses = [(200, {}, "Please log in")]
    assert receiver.export(directory).returncode == 74


def test_nothing_is_sent_if_a_file_is_damaged(receiver, directory, tmp_path):
    file = shutil.copytree(directory, tmp_path / "run") / "metrics.otlp.jsonl"
    file.write_bytes(file.read_bytes()[:-3])
    done = receiver.export(file.parent)
    assert (done.returncode, receiver.requests) == (65, []) and "metrics.otlp.jsonl:" in done.stderr


def test_exponential_buckets_and_exemplars_agree_with_the_spans(directory):
    puts = {
        span["spanId"]: span for span in spans(directory) if span["name"] == "put" and span["status"]["code"] == 1
    }
    seconds = {
        id: (int(span["endTimeUnixNano"]) - int(span["startTimeUnixNano"])) / 1e9 for id, span in puts.items()
    }
    metrics = [resource["scopeMetrics"][0]["metrics"][0] for resource in stored(directory, "/v1/metrics")]
    points = [
        point
        for metric in metrics
        if metric["name"] == "faultline_client_operation_duration_seconds"
        for point in metric["exponentialHistogram"]["dataPoints"]
        if point["attributes"][-1]["value"]["stringValue"] == "put"
    ]
    last, mapping = points[-1], LogarithmMapping(points[-1]["scale"])
    buckets = {
        index: int(count)
        for index, count in enumerate(last["positive"]["bucketCounts"], last["positive"]["offset"])
        if int(count)
    }
    assert buckets == collections.Counter(map(mapping.map_to_index, seconds.values()))
    assert (int(last["count"]), last["sum"]) == (len(puts), pytest.approx(sum(seconds.values())))
    exemplars = [exemplar for point in points for exemplar in point.get("exemplars", [])]
    assert len(exemplars) > 10
    for exemplar in exemplars:
        assert (exemplar["traceId"], exemplar["asDouble"]) == (
            puts[exemplar["spanId"]]["traceId"],
            seconds[exemplar["spanId"]],
        )
