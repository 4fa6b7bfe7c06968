#!/usr/bin/env python3
"""Validates a run's trace as a strict OpenTelemetry receiver would.

    check_trace.py DIR | trace.otlp.jsonl ...

Every line must be one OTLP/JSON TracesData ("JSON Protobuf Encoding" in the OTLP specification): keys in
lowerCamelCase, IDs in lowercase hexadecimal of the right length, 64-bit integers as strings, and enums as integers.
The official Protobuf definitions then parse each line, and reject unknown fields. Finally, span IDs must be unique,
each trace must have one root, each parent must be in its child's trace and start no later, and no span may end
before it starts.

Exit codes: 0 valid, 1 invalid, 2 no arguments, 69 the package `opentelemetry-proto` is missing.
"""

import base64
import json
import os
import re
import sys

try:
    from google.protobuf import json_format
    from opentelemetry.proto.trace.v1 import trace_pb2
except ImportError as missing:
    print(f"check_trace needs the Python package opentelemetry-proto ({missing})", file=sys.stderr)
    sys.exit(69)

ID_BYTES = {"traceId": 16, "spanId": 8, "parentSpanId": 8}
STRING_INTEGERS = {
    "startTimeUnixNano",
    "endTimeUnixNano",
    "timeUnixNano",
    "intValue",
    "asInt",
    "count",
    "zeroCount",
}
ENUMS = {"kind": range(1, 6), "code": range(0, 3)}


class TraceError(Exception):
    pass


def unique(pairs):
    """Builds a JSON object, and rejects duplicate keys."""
    members = dict(pairs)
    if len(members) != len(pairs):
        raise TraceError(f"a key occurs twice among {[key for key, _ in pairs]}")
    return members


def constant(text):
    raise TraceError(f"{text} is not valid JSON")


def to_protobuf_json(value, key=None):
    """Validates an OTLP/JSON value, and converts its IDs to base64 for the Protobuf JSON parser."""
    if isinstance(value, dict):
        for name in value:
            if not re.fullmatch(r"[a-z][A-Za-z0-9]*", name):
                raise TraceError(f"the key {name!r} is not lowerCamelCase")
        return {name: to_protobuf_json(inner, name) for name, inner in value.items()}
    if isinstance(value, list):
        return [to_protobuf_json(inner) for inner in value]
    if key in ID_BYTES:
        digits = 2 * ID_BYTES[key]
        if not isinstance(value, str) or not re.fullmatch(f"[0-9a-f]{{{digits}}}", value):
            raise TraceError(f"{key} {value!r} is not {digits} lowercase hexadecimal digits")
        raw = bytes.fromhex(value)
        if not any(raw):
            raise TraceError(f"{key} is all zero")
        return base64.b64encode(raw).decode()
    if key in STRING_INTEGERS:
        if not isinstance(value, str) or not re.fullmatch(r"-?(0|[1-9][0-9]*)", value):
            raise TraceError(f"{key} {value!r} is not a 64-bit integer in a string")
    if key in ENUMS:
        if type(value) is not int or value not in ENUMS[key]:
            raise TraceError(f"{key} {value!r} is not one of the integers {list(ENUMS[key])}")
    return value


def unique_names(attributes, where):
    names = [attribute.key for attribute in attributes]
    if len(set(names)) != len(names) or "" in names:
        raise TraceError(f"attribute names of {where} are not unique and nonempty: {names}")
    for attribute in attributes:
        if attribute.value.WhichOneof("value") is None:
            raise TraceError(f"attribute {attribute.key} of {where} has no value")


def read(path):
    """Returns all spans of a file as (line number, span)."""
    spans = []
    with open(path, "rb") as file:
        for number, line in enumerate(file, 1):
            try:
                if not line.endswith(b"\n"):
                    raise TraceError("the line does not end with a newline")
                value = json.loads(line.decode(), object_pairs_hook=unique, parse_constant=constant)
                if not isinstance(value, dict):
                    raise TraceError("the line is not a JSON object")
                data = json_format.ParseDict(to_protobuf_json(value), trace_pb2.TracesData())
                found = 0
                for resource in data.resource_spans:
                    unique_names(resource.resource.attributes, "a resource")
                    if "service.name" not in [a.key for a in resource.resource.attributes]:
                        raise TraceError("a resource has no service.name")
                    for scope in resource.scope_spans:
                        if not scope.scope.name:
                            raise TraceError("a scope has no name")
                        for span in scope.spans:
                            unique_names(span.attributes, span.name)
                            spans.append((number, span))
                            found += 1
                if found == 0:
                    raise TraceError("the line has no span")
            except (TraceError, json_format.ParseError, UnicodeDecodeError, json.JSONDecodeError) as error:
                raise TraceError(f"{path}:{number}: {error}") from None
    return spans


def check_traces(path, spans):
    """Validates the relationships between spans, and returns the number of traces."""
    spans_by_id = {}
    for number, span in spans:
        if len(span.trace_id) != 16 or len(span.span_id) != 8 or not span.name or span.kind == 0:
            raise TraceError(f"{path}:{number}: a span lacks its ids, its name or its kind")
        if span.start_time_unix_nano == 0 or span.end_time_unix_nano < span.start_time_unix_nano:
            raise TraceError(f"{path}:{number}: span {span.span_id.hex()} ends before it begins")
        if span.status.message and span.status.code != 2:
            raise TraceError(f"{path}:{number}: span {span.span_id.hex()} has a message and no error")
        if spans_by_id.setdefault((span.trace_id, span.span_id), span) is not span:
            raise TraceError(f"{path}:{number}: span {span.span_id.hex()} occurs twice")
    roots = {}
    for number, span in spans:
        if not span.parent_span_id:
            if roots.setdefault(span.trace_id, span) is not span:
                raise TraceError(f"{path}:{number}: trace {span.trace_id.hex()} has two roots")
            continue
        parent = spans_by_id.get((span.trace_id, span.parent_span_id))
        if parent is None:
            raise TraceError(
                f"{path}:{number}: span {span.span_id.hex()} ({span.name}) has a parent "
                f"{span.parent_span_id.hex()} that is not in its trace"
            )
        if span.start_time_unix_nano < parent.start_time_unix_nano:
            raise TraceError(f"{path}:{number}: span {span.span_id.hex()} begins before its parent")
    traces = {span.trace_id for _, span in spans}
    if traces != set(roots):
        raise TraceError(f"{path}: trace {min(traces - set(roots)).hex()} has no root")
    return len(traces)


def main(arguments):
    if not arguments:
        print(__doc__.strip(), file=sys.stderr)
        return 2
    failed = False
    for argument in arguments:
        path = os.path.join(argument, "trace.otlp.jsonl") if os.path.isdir(argument) else argument
        try:
            spans = read(path)
            print(f"ok: {path}: {len(spans)} spans in {check_traces(path, spans)} traces")
        except (TraceError, OSError) as error:
            print(f"error: {error}")
            failed = True
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
