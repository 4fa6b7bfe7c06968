#!/usr/bin/env python3
"""A node in Python for the workload `g-counter`. Each node counts what was added to it, writes its own count to a file, and tells
the others. With --lazy, it answers before the file is durable, so that a power failure can lose additions."""
import json
import os
import sys
import threading

lock = threading.Lock()
folder = os.open(".", os.O_RDONLY)
node = ""
counts = {}
last_id = 0


def send(dest, body):
    print(json.dumps({"src": node, "dest": dest, "body": body}), flush=True)


def store():
    with open("count", "w") as file:
        file.write(str(counts[node]))
        file.flush()
        if "--lazy" not in sys.argv:
            os.fsync(file.fileno())
    os.rename("count", "stored")
    if "--lazy" not in sys.argv:
        os.fsync(folder)


def gossip():
    with lock:
        for other in counts:
            if other != node:
                send(other, {"type": "counts", "counts": counts})
    threading.Timer(0.2, gossip).start()


for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    reply = {"type": body["type"] + "_ok", "in_reply_to": body.get("msg_id")}
    with lock:
        if body["type"] == "init":
            node = body["node_id"]
            counts = {name: 0 for name in body["node_ids"]}
            if os.path.exists("stored"):
                counts[node] = int(open("stored").read() or 0)
            threading.Timer(0.2, gossip).start()
        elif body["type"] == "add":
            counts[node] += body["delta"]
            if body["delta"]:
                store()
        elif body["type"] == "counts":
            for name, count in body["counts"].items():
                counts[name] = max(counts[name], count)
            continue
        elif body["type"] == "read":
            reply["value"] = sum(counts.values())
        send(message["src"], reply)
