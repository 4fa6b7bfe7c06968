"""A key-value store on raftos, which needs Python 3.7. Reads go through the log. See client.py."""

import asyncio
import collections
import json
import os
import sys
import zlib

import raftos
from raftos.serializers import JSONSerializer
from raftos.server import Node

items, waiting, checksum = {}, {}, 0


def apply(command):
    """Replaces the library's state machine. A node applies its whole log again after a restart."""
    global checksum
    identifier, verb, key, value = command["request"]
    checksum = zlib.crc32(str(identifier).encode(), checksum)
    if verb != "get":
        items[key] = value if verb == "put" else ""
    if identifier in waiting:
        waiting.pop(identifier).write(f"ok {items.get(key, '') if verb == 'get' else ''}\n".encode())


async def submit(request, writer):
    waiting[request[0]] = writer
    try:
        await raftos.Replicated("request").set(request)
    except raftos.exceptions.NotALeaderException:
        waiting.pop(request[0]).write(b"rejected\n")


async def serve(reader, writer):
    try:
        async for line in reader:
            if raftos.get_leader() == address:
                request = [int.from_bytes(os.urandom(6), "big"), *line.decode().split()]
                submissions.append(loop.create_task(submit(request, writer)))
            else:
                writer.write(b"rejected\n")
    except OSError:
        pass
    writer.close()


def report(node):
    """Prints the node's state if it changed. `matched` is the sum of a leader's match indexes in its term."""
    global reported
    role, log, term = type(node.state).__name__.lower(), node.log, node.storage.term
    state = {"term": term, "role": role, "commit": log.commit_index, "applied": log.last_applied}
    state["checksum"] = checksum
    if role == "leader":
        state["matched"] = term * 10**6 + sum(log.match_index.values())
    if state != reported:
        reported = state
        sys.stdout.write(json.dumps({"values": state}) + "\n")


def on_exception(loop, context):
    print("unhandled exception:", repr(context.get("exception", context["message"])), file=sys.stderr)
    if os.environ["ON_EXCEPTION"] == "exit":
        os._exit(1)


def on_message(data):
    # A healthy node receives about 50 messages per second. An endless storm would cost minutes of CPU time.
    arrivals.append(loop.time())
    if len(arrivals) == arrivals.maxlen and arrivals[-1] - arrivals[0] < 1:
        print("fatal error: message storm", file=sys.stderr)
        os._exit(1)
    try:
        handle_message(data)
    finally:
        report(node)


address, submissions, reported = f"{sys.argv[1]}:7001", [], None
arrivals = collections.deque(maxlen=2000)
loop = asyncio.get_event_loop()
loop.set_exception_handler(on_exception)
raftos.configure({
    "log_path": "/data/",
    "serializer": JSONSerializer,
    "heartbeat_interval": int(os.environ["HEARTBEAT_MS"]) / 1000,
    "on_leader": lambda: print("became leader"),
    "on_follower": lambda: print("became follower"),
})
loop.run_until_complete(raftos.register(address, cluster=sys.argv[2:], loop=loop))
node = Node.nodes[0].state
node.state_machine.apply = apply
handle_message, node.request_handler = node.request_handler, on_message
loop.run_until_complete(asyncio.start_server(serve, "0.0.0.0", 7000))
loop.run_forever()
