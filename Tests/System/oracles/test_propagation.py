"""Compares context propagation and sampling decisions with the OpenTelemetry Python SDK."""

import json
import random

import pytest
from opentelemetry import baggage, trace
from opentelemetry.baggage.propagation import W3CBaggagePropagator
from opentelemetry.context import Context
from opentelemetry.propagators.b3 import B3MultiFormat, B3SingleFormat
from opentelemetry.sdk.trace.sampling import TraceIdRatioBased
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator
from support import LAUNCHER, faultline, run, spans

pytestmark = pytest.mark.integrations
SDK = {
    "tracecontext": TraceContextTextMapPropagator(),
    "baggage": W3CBaggagePropagator(),
    "b3": B3SingleFormat(),
    "b3multi": B3MultiFormat(),
}
TRACE, SPAN = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"


def extracted(name, headers):
    """Returns the context that the SDK extracts from the headers."""
    context = SDK[name].extract(headers, Context())
    span = trace.get_current_span(context).get_span_context()
    parent = (
        (span.trace_id, span.span_id, span.trace_flags.sampled, span.trace_state.to_header())
        if span.is_valid
        else None
    )
    return parent, dict(baggage.get_all(context))


def forwarded(name, cases):
    """Returns the headers that Faultline injects after extracting the given ones."""
    lines = "".join(json.dumps(case) + "\n" for case in cases)
    done = faultline("lab", "headers", "--from", name, "--to", name, input=lines, program=LAUNCHER)
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def valid(name, draw):
    """Generates headers with the SDK, and rewrites some into another valid form."""

    def text(characters):
        return "".join(draw.choices(characters, k=draw.randint(1, 12)))

    state = trace.TraceState(
        [
            (f"v{n}{text('az09_-*/')}{draw.choice(['', '@sys'])}", text("aZ0 :;~") + "x")
            for n in range(draw.randint(1, 32))
        ]
    )
    span = trace.SpanContext(
        draw.getrandbits(128), draw.getrandbits(64), False, trace.TraceFlags(draw.getrandbits(1)), state
    )
    context = trace.set_span_in_context(trace.NonRecordingSpan(span), Context())
    for number in range(draw.randint(1, 8)):
        context = baggage.set_baggage(f"{number}{text('aZ.-_!#')}", text('aZ0 ,;=%+"\\é☃\n'), context)
    headers = {}
    SDK[name].inject(headers, context)
    key, change = draw.choice(
        {
            "tracecontext": [
                ("traceparent", lambda h: f" {h}\t"),
                ("traceparent", lambda h: f"cc{h[2:]}-more"),
                ("traceparent", lambda h: h[:-2] + "f9"),
                ("tracestate", lambda h: h.replace(",", " ,,\t")),
            ],
            "baggage": [
                ("baggage", lambda h: h.replace(",", " , ").replace("=", " = ")),
                ("baggage", lambda h: h + ";p;q=1"),
                ("baggage", lambda h: h + "%ff="),
            ],
            "b3": [
                ("b3", lambda h: h[16:]),
                ("b3", lambda h: h[:-2]),
                ("b3", lambda h: h[:-1] + "d"),
                ("b3", lambda h: f"{h}-{SPAN}"),
            ],
            "b3multi": [
                ("x-b3-traceid", lambda h: h[16:]),
                ("x-b3-sampled", lambda h: "true"),
                ("x-b3-flags", lambda h: "1"),
                ("x-b3-parentspanid", lambda h: SPAN),
            ],
        }[name]
    )
    return headers, headers | {key: change(headers.get(key))}


def malformed(name, headers, draw):
    def bad_id(id):
        place = draw.randrange(len(id))
        return draw.choice(
            [
                id[1:],
                id + "a",
                "",
                id[:place] + draw.choice("gx+_.é") + id[place + 1 :],
                "0" * len(id) if len(id) > 2 else "g0",
            ]
        )

    def field(number):
        return lambda h: "-".join(
            bad_id(part) if place == number else part for place, part in enumerate(h.split("-"))
        )

    def member(text):
        return lambda h: f"{text},{h}"

    key, change = draw.choice(
        {
            "tracecontext": [
                ("traceparent", change)
                for change in (
                    *map(field, range(4)),
                    str.upper,
                    lambda h: "ff" + h[2:],
                    lambda h: h + "-00",
                    lambda h: h[:-3],
                    lambda h: f"01{h[2:]}.x",
                    lambda h: h.replace("-", "_"),
                )
            ]
            + [
                ("tracestate", member(text))
                for text in (
                    "Key=1",
                    "key",
                    "key=",
                    "=1",
                    "a=1=2",
                    "a=é",
                    "a=1,a=2",
                    "a b=1",
                    "k" * 257 + "=1",
                    "k=" + "v" * 257,
                    ",".join(f"k{n}=1" for n in range(32)),
                )
            ],
            "baggage": [
                ("baggage", member(text))
                for text in (
                    "key",
                    "=1",
                    "a b=1",
                    "a=1 2",
                    'a="1"',
                    "a=\\",
                    "é=1",
                    "a=é",
                    "a(=1",
                    "a=1;=2",
                    "a=1;b c",
                    "a=" + "v" * 9000,
                )
            ],
            "b3": [
                ("b3", change)
                for change in (
                    field(0),
                    field(1),
                    lambda h: h[:32],
                    lambda h: f"{h}-{SPAN}-1",
                    lambda h: h.replace("-", ":"),
                )
            ],
            "b3multi": [("x-b3-traceid", bad_id), ("x-b3-spanid", bad_id)],
        }[name]
    )
    return key, headers | {key: change(headers[key])}


@pytest.mark.parametrize("name", SDK)
def test_both_agree_on_500_valid_headers(name):
    draw = random.Random(1)
    cases = [valid(name, draw)[number % 2] for number in range(500)]
    for case, sent in zip(cases, forwarded(name, cases), strict=True):
        assert extracted(name, sent) == extracted(name, case) != (None, {}), case


@pytest.mark.parametrize("name", SDK)
def test_both_agree_on_500_malformed_headers(name):
    draw = random.Random(2)
    keys, cases = zip(*(malformed(name, valid(name, draw)[0], draw) for _ in range(500)))
    for key, case, sent in zip(keys, cases, forwarded(name, cases), strict=True):
        assert extracted(name, sent) == extracted(name, case), case
        # The SDK would also ignore a malformed part that Faultline forwarded.
        assert sent[key].count(",") == case[key].count(",") - 1 if name == "baggage" else key not in sent, case


@pytest.mark.parametrize(
    "name, headers",
    [
        ("b3", {"b3": f"{TRACE.upper()}-{SPAN}-1"}),
        ("b3", {"b3": f"{TRACE}-{SPAN[1:]}٣-1"}),
        ("b3", {"b3": f"{TRACE}-{SPAN}-yes"}),
        ("b3", {"b3": f"{TRACE}-{SPAN}-1-short"}),
        ("b3multi", {"x-b3-traceid": TRACE, "x-b3-spanid": SPAN, "x-b3-sampled": "yes"}),
        ("baggage", {"baggage": "share=100%"}),
    ],
)
def test_the_sdk_accepts_some_headers_that_the_specifications_call_malformed(name, headers):
    assert extracted(name, headers) != (None, {})
    assert forwarded(name, [headers]) == [{}]


@pytest.mark.parametrize(
    "scenario",
    [
        "scenarios/raft/replace-a-node",
        "scenarios/raft/snapshot-to-a-slow-follower",
        "scenarios/mesh/heal-crash",
        "Tests/Fixtures/Scenarios/crdt/restarts",
    ],
)
def test_the_ratio_sampler_keeps_the_same_traces(tmp_path, scenario):
    variables = {"OTEL_TRACES_SAMPLER": "parentbased_traceidratio", "OTEL_TRACES_SAMPLER_ARG": "0.25"}
    whole, part = spans(run(tmp_path, scenario)), spans(run(tmp_path, scenario, env=variables))
    sampler = TraceIdRatioBased(0.25)
    expected = [
        span for span in whole if sampler.should_sample(None, int(span["traceId"], 16), "").decision.is_sampled()
    ]
    # Links lead only to sampled spans.
    ignored = {"links": None}
    assert part and [span | ignored for span in part] == [span | ignored for span in expected]
