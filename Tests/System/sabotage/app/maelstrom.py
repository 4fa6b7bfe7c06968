"""Translates between Maelstrom's messages and the requests of server.py."""

import json
import sys

TEMPORARILY_UNAVAILABLE, PRECONDITION_FAILED = 11, 22
ARGUMENTS = "value", "to", "echo", "message", "element", "delta", "msg", "offsets", "keys", "txn"
RESULTS = "value", "echo", "id", "messages", "offset", "msgs", "offsets", "txn"


def reply_to(body, workload, respond):
    kind = body["type"]
    if kind in ("init", "topology"):
        return {"type": kind + "_ok"}
    function = {"write": "put", "read": "get" if "key" in body else "read"}.get(kind, kind)
    value = next((body[name] for name in ARGUMENTS if name in body), None)
    outcome = respond({"workload": workload, "f": function, "key": body.get("key"), "value": value, "expected": body.get("from")})
    if outcome["type"] != "ok":
        return {"type": "error", "code": TEMPORARILY_UNAVAILABLE}
    if outcome["value"] is False:
        return {"type": "error", "code": PRECONDITION_FAILED}
    return {"type": kind + "_ok"} | dict.fromkeys(RESULTS, outcome["value"])


def serve(workload, respond):
    for message in map(json.loads, sys.stdin):
        body = reply_to(message["body"], workload, respond) | {"in_reply_to": message["body"]["msg_id"]}
        print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
