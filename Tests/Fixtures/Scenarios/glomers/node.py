"""node.py WORKLOAD [SECONDS]: a solution of the Gossip Glomers challenges (fly.io/dist-sys).

Broadcasts and transactions are sent to the other nodes in batches, every SECONDS, until these acknowledge them.
"""

import asyncio
import itertools
import json
import sys

WORKLOAD, INTERVAL = sys.argv[1], float((sys.argv[2:] or [0.1])[0])
name, nodes, numbers, calls = None, [], itertools.count(1), {}
# The messages or committed transactions that this node knows, and those that each peer has yet to acknowledge.
known, unsent = {}, {}
registers = {}


class Refused(Exception):
    pass


def send(receiver, **body):
    print(json.dumps({"src": name, "dest": receiver, "body": body}), flush=True)


async def call(receiver, **body):
    number = next(numbers)
    calls[number] = asyncio.get_running_loop().create_future()
    send(receiver, msg_id=number, **body)
    try:
        reply = await asyncio.wait_for(calls[number], 0.5)
    finally:
        del calls[number]
    if reply["type"] == "error":
        raise Refused(reply["code"])
    return reply


async def read(store, key, absent):
    try:
        return (await call(store, type="read", key=key))["value"]
    except Refused:
        return absent


async def update(store, key, absent, change):
    """Changes a key of a service atomically, and returns its new value."""
    while True:
        old = await read(store, key, absent)
        try:
            await call(store, **{"type": "cas", "key": key, "from": old, "to": change(old), "create_if_not_exists": True})
            return change(old)
        except Refused:
            pass


def learn(identity, writes, source=None):
    if identity in known:
        return
    known[identity] = writes
    for key, value in writes:
        # The identity of a transaction orders its writes, in the same way on all nodes.
        if identity >= registers.get(key, (0, None))[0]:
            registers[key] = identity, value
    for peer in unsent.keys() - {source}:
        unsent[peer].add(identity)


async def replicate(peer):
    async def deliver(batch):
        try:
            await call(peer, type="replicate", items=[[identity, known[identity]] for identity in batch])
        except asyncio.TimeoutError:
            unsent[peer].update(batch)

    while True:
        await asyncio.sleep(INTERVAL)
        if unsent[peer]:
            asyncio.ensure_future(deliver(sorted(unsent[peer])))
            unsent[peer].clear()


def transact(steps):
    writes = {}
    for step in steps:
        if step[0] == "w":
            writes[step[1]] = step[2]
        else:
            step[2] = writes.get(step[1], registers.get(step[1], (0, None))[1])
    if writes:
        learn((max(known, default=0) // len(nodes) + 1) * len(nodes) + nodes.index(name), list(writes.items()))
    return steps


async def answer(source, body):
    global name, nodes
    kind = body["type"]
    if kind == "init":
        name, nodes = body["node_id"], body["node_ids"]
        # The nodes form a star, so that a message needs at most two hops.
        for peer in nodes[1:] if name == nodes[0] else nodes[:1]:
            unsent[peer] = set()
            asyncio.ensure_future(replicate(peer))
    elif kind == "echo":
        return {"echo": body["echo"]}
    elif kind == "generate":
        return {"id": f"{name}-{next(numbers)}"}
    elif kind == "broadcast":
        learn(body["message"], [])
    elif kind == "replicate":
        for identity, writes in body["items"]:
            learn(identity, writes, source)
    elif kind == "read" and WORKLOAD == "broadcast":
        return {"messages": list(known)}
    elif kind in ("add", "read"):
        # A read is a compare-and-set too, since `seq-kv` may answer a plain one from an old state.
        total = await update("seq-kv", "counter", 0, lambda old: old + body.get("delta", 0))
        return {"value": total} if kind == "read" else {}
    elif kind == "send":
        return {"offset": len(await update("lin-kv", body["key"], [], lambda log: log + [body["msg"]])) - 1}
    elif kind == "poll":
        return {"msgs": {key: list(enumerate(await read("lin-kv", key, [])))[first:] for key, first in body["offsets"].items()}}
    elif kind == "commit_offsets":
        await update("lin-kv", "offsets", {}, lambda offsets: {**offsets, **body["offsets"]})
    elif kind == "list_committed_offsets":
        return {"offsets": {key: offset for key, offset in (await read("lin-kv", "offsets", {})).items() if key in body["keys"]}}
    elif kind == "txn":
        return {"txn": transact(body["txn"])}
    return {}


async def handle(source, body):
    try:
        result = await answer(source, body)
        send(source, type=body["type"] + "_ok", in_reply_to=body["msg_id"], **result)
    except asyncio.TimeoutError:
        send(source, type="error", in_reply_to=body["msg_id"], code=0)


async def main():
    lines = asyncio.StreamReader(limit=1 << 24)
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async for line in lines:
        message = json.loads(line)
        body = message["body"]
        if "in_reply_to" not in body:
            asyncio.ensure_future(handle(message["src"], body))
        elif body["in_reply_to"] in calls and not calls[body["in_reply_to"]].done():
            calls[body["in_reply_to"]].set_result(body)


asyncio.run(main())
