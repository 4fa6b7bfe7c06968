"""A correct, durable server for every workload, and the ways to sabotage it.

n1 stores the data, and n2 forwards requests to n1. A request is one line of Faultline's client protocol, or an HTTP request for a key.
With the argument `maelstrom`, a single node reads Maelstrom's messages from standard input instead.

The variable SABOTAGE selects a failure mode of matrix.py. It takes effect when a node restarts, except for `hangs-later`.
server.sh has the modes in which the server does not start.
"""

from fast_start import connect, json, send

import _socket
import _thread
import os
import sys
import time

from store import Conflict, Store

FOREVER = 1e6
# Every kind of operation must succeed first, or the failure cannot be distinguished from a misconfigured scenario.
SECONDS_BEFORE_HANG = 1
DEAD_KEYS = ("k1", 1, "1")
GARBAGE = "39######"

has_restarted = os.path.exists("log")
log = open("log", "a+b", buffering=0)
os.fsync(log.fileno())
os.fsync(os.open(".", os.O_RDONLY))
sabotage = os.environ["SABOTAGE"] if has_restarted or os.environ["SABOTAGE"] == "hangs-later" else "none"
is_gateway = _socket.gethostname() == "n2"
mutex = _thread.allocate_lock()
hangs_at = None
data = {}
log.seek(0)
for record in [] if sabotage == "loses-everything" else reversed(log.read().split(b"\n")):
    if record.endswith(b"}") and b"\0" not in record:
        data = json.loads(record)
        break


def execute(request):
    global data
    store = Store(dict(data))
    try:
        value = store.perform(**request)
    except Conflict as error:
        return {"type": "fail", "error": str(error)}
    if store.data != data and sabotage == "rejects-writes":
        return {"type": "fail", "error": "read-only"}
    if store.data != data and sabotage != "drops-writes":
        data = store.data
        log.write(b"\n" + json.dumps(data).encode())
        os.fsync(log.fileno())
    return {"type": "ok", "value": GARBAGE if sabotage == "garbage" and not isinstance(value, bool) else value}


def forward(request):
    try:
        with connect("n1") as stream:
            send(stream, json.dumps(request) + "\n")
            return json.loads(stream.readline())
    except (OSError, ValueError) as error:
        return {"type": "fail" if isinstance(error, ConnectionRefusedError) else "info", "error": "n1 is unavailable"}


def respond(request):
    global hangs_at
    hangs_at = hangs_at or time.monotonic() + SECONDS_BEFORE_HANG
    if sabotage == "never-responds" or sabotage == "hangs-later" and time.monotonic() > hangs_at:
        time.sleep(FOREVER)
    if sabotage == "crashes-on-request":
        os._exit(1)
    is_dead = sabotage == "one-node-dead" and is_gateway or sabotage == "one-key-dead" and request.get("key") in DEAD_KEYS
    if is_dead or sabotage == "only-errors":
        return {"type": "fail", "error": "unavailable"}
    if is_gateway:
        return forward(request)
    with mutex:
        return execute(request)


def respond_to_http(line, stream):
    method, path, _ = line.decode().split()
    headers = dict(header.lower().split(b":", 1) for header in iter(stream.readline, b"\r\n"))
    request = {"workload": "register", "f": method.lower(), "key": path[1:]}
    if method == "PUT":
        request["value"] = int(stream.read(int(headers[b"content-length"])))
    outcome = respond(request)
    body = outcome.get("error") or ("" if outcome["value"] is None else str(outcome["value"]))
    return f"HTTP/1.1 {200 if outcome['type'] == 'ok' else 503} -\r\nContent-Length: {len(body)}\r\n\r\n{body}"


def handle(descriptor):
    with open(descriptor, "rb") as stream:
        try:
            for line in [] if sabotage == "closes-connections" else stream:
                is_json = line.startswith(b"{")
                reply = json.dumps(respond(json.loads(line))) + "\n" if is_json else respond_to_http(line, stream)
                send(stream, reply)
        except (OSError, ValueError):
            pass


if sys.argv[1:2] == ["maelstrom"]:
    import maelstrom

    maelstrom.serve(sys.argv[2], respond)
listener = _socket.socket()
listener.setsockopt(_socket.SOL_SOCKET, _socket.SO_REUSEADDR, 1)
listener.bind((b"", 80))
listener.listen()
while True:
    _thread.start_new_thread(handle, (listener._accept()[0],))
