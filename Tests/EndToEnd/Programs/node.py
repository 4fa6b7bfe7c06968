"""A node for all workloads of Maelstrom. Its argument selects a habit that is correct, or a defect."""

import json
import os
import sys
import time

mode = sys.argv[1]
elements, store, logs, committed = set(), {}, {}, {}
neighbors = []
started = time.monotonic()

if mode.startswith("/"):
    open(mode.replace("?", "")).close()
if "STARTS" in os.environ:
    with open(os.environ["STARTS"], "a") as file:
        file.write("start\n")


def send(receiver, **body):
    print(json.dumps({"src": name, "dest": receiver, "body": body}), flush=True)


def spread(element, sender):
    is_new = element not in elements
    elements.add(element)
    if mode == "computes-names":
        receivers = [] if sender in nodes else [f"n{number}" for number in range(len(nodes))]
    else:
        receivers = nodes if mode == "storms" else neighbors if is_new else []
    for receiver in receivers:
        if receiver != name:
            send(receiver, type="tell", element=hex(element) if mode == "encodes" else element)


def answer(body, sender):
    """Returns the members of the reply."""
    global neighbors
    match body["type"]:
        case "echo":
            for number in range(60_000 if mode == "floods" else 0):
                send(nodes[nodes.index(name) - 1], type="tell", element=number)
            if mode == "crashes" and os.fork() == 0:
                os.kill(os.getpid(), 11)
            return {"echo": body["echo"]}
        case "topology":
            neighbors = body["topology"][name]
            print(*(f"{node}:{','.join(others)}" for node, others in body["topology"].items()), file=sys.stderr, flush=True)
            return {"type": "error", "code": 10} if mode == "refuses-topology" else {}
        case "broadcast":
            spread(body["message"], sender)
        case "read" if mode == "refuses-reads":
            return {"type": "error", "code": 11}
        case "read" if mode == "invents-late" and time.monotonic() > started + 3.2:
            return {"messages": sorted(elements) + [999999]}
        case "read" if "key" not in body:
            return {"messages": sorted(elements)}
        case "write":
            store[body["key"]] = body["value"]
        case "read" | "cas" if body["key"] not in store:
            return {"type": "error", "code": 20}
        case "read":
            return {"value": store[body["key"]]}
        case "cas" if store[body["key"]] != body["from"]:
            return {"type": "error", "code": 22}
        case "cas":
            store[body["key"]] = body["to"]
        case "txn":
            for step in body["txn"]:
                if step[0] == "r":
                    step[2] = list(store.get(step[1], []))
                else:
                    store.setdefault(step[1], []).append(step[2])
            return {"txn": body["txn"]}
        case "send":
            log = logs.setdefault(int(body["key"]), [])
            log.append([len(log), body["msg"]])
            return {"offset": len(log) - 1}
        case "poll":
            return {"msgs": {key: logs.get(int(key), [])[offset:] for key, offset in body["offsets"].items()}}
        case "commit_offsets":
            committed.update(body["offsets"])
        case "list_committed_offsets":
            return {"offsets": {key: 999999 if mode == "invents-offsets" else committed.get(key, 0) for key in body["keys"]}}
    return {}


for line in sys.stdin:
    message = json.loads(line)
    body, sender = message["body"], message["src"]
    if body["type"] == "init":
        name, nodes, init = body["node_id"], body["node_ids"], message
        if mode == "storms-service":
            send("seq-kv", type="write", msg_id=1, key=name, value=0)
        if mode == "asks-service":
            send("seq-kv", type="write", msg_id=1, key=name, value=0)
            continue
        if mode == "asks-peers":
            send(nodes[nodes.index(name) - 1], type="write", msg_id=1, key=name, value=0)
            continue
    if mode == "loops" and body["type"] in ("echo", "write_ok"):
        for _ in range(100 if body["type"] == "echo" else 1):
            send("seq-kv", type="write", msg_id=1, key=name, value=0)
    elif body["type"] == "write_ok" and mode == "storms-service":
        for _ in range(2):
            send("seq-kv", type="write", msg_id=1, key=name, value=0)
    elif body["type"] == "write_ok":
        send(init["src"], type="init_ok", in_reply_to=init["body"]["msg_id"])
    elif body["type"] == "tell":
        spread(int(str(body["element"]), 0), sender)
    elif body["type"] != "topology" or mode != "ignores-topology":
        send(sender, **{"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], **answer(body, sender)})
