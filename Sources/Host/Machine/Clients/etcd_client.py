"""The built-in client for etcd 3.4 and later. It uses the JSON gateway, so it has no dependencies."""

import base64
import json
import select
import socket

from faultline_client import Conflict, Failed, OptimisticClient, serve


def encoded(text):
    return base64.b64encode(str(text).encode()).decode()


def decoded(text):
    return base64.b64decode(text).decode()


class Refused(Exception):
    """An error response from the server."""


class Channel:
    """An HTTP/1.1 connection. Unlike `http.client`, it can report whether more streamed data is available."""

    def __init__(self, address, token=None):
        self.socket, self.buffer = socket.create_connection(address), b""
        self.authorization = f"Authorization: {token}\r\n" if token else ""

    def has_data(self, seconds):
        return bool(self.buffer or select.select([self.socket], [], [], seconds)[0])

    def take(self, count=None):
        """Reads `count` bytes, or one line if `count` is None."""
        while (b"\r\n" not in self.buffer) if count is None else len(self.buffer) < count:
            data = self.socket.recv(65536)
            if not data:
                raise ConnectionError("the server has closed the connection")
            self.buffer += data
        count = self.buffer.index(b"\r\n") + 2 if count is None else count
        data, self.buffer = self.buffer[:count], self.buffer[count:]
        return data

    def send(self, path, request):
        body = json.dumps(request)
        self.socket.sendall(f"POST /v3/{path} HTTP/1.1\r\nHost: etcd\r\n{self.authorization}Content-Length: {len(body)}\r\n\r\n{body}".encode())

    def headers(self):
        return dict(line.lower().split(b":", 1) for line in iter(self.take, b"\r\n") if b":" in line)

    def chunk(self):
        size = int(self.take(), 16)
        if size == 0:
            self.headers()
        return self.take(size + 2)[:-2] if size else b""

    def reply(self):
        status = self.take()
        length = self.headers().get(b"content-length")
        body = self.take(int(length)) if length else b"".join(iter(self.chunk, b""))
        if b" 200 " not in status and not body.startswith(b"{"):
            raise OSError(status.decode(errors="replace"))
        reply = json.loads(body)
        if "error" in reply or "code" in reply:
            raise Refused(reply.get("message") or reply["error"])
        return reply


class EtcdClient(OptimisticClient):
    stream = token = None

    def connect(self):
        self.address = self.server, self.port(2379)
        self.channel = Channel(self.address, self.token)
        if "user" in self.options and not self.token:
            self.token = self.call("auth/authenticate", name=self.options["user"], password=self.options.get("password", ""))["token"]
            self.channel.socket.close()
            self.connect()

    def call(self, path, **request):
        self.channel.send(path, request)
        return self.channel.reply()

    def is_failure(self, error):
        # A proposal can still commit after a timeout or a leader change.
        reasons = "no leader", "too many requests", "has been compacted", "future revision", "lease not found", "too many operations"
        return isinstance(error, Refused) and any(reason in str(error) for reason in reasons)

    def read(self, key):
        reply = self.call("kv/range", key=encoded(key), serializable=self.options.get("reads") == "local")
        return next(((decoded(each.get("value", "")), each["mod_revision"]) for each in reply.get("kvs", [])), (None, 0))

    def write(self, key, text):
        return self.call("kv/put", key=encoded(key), value=encoded(text))

    def write_if(self, versions, texts):
        compare = [{"key": encoded(key), "target": "MOD", "mod_revision": version} for key, version in versions.items()]
        success = [{"request_put": {"key": encoded(key), "value": encoded(text)}} for key, text in texts.items()]
        return self.call("kv/txn", compare=compare, success=success).get("succeeded", False)

    def delete(self, key):
        return self.call("kv/deleterange", key=encoded(key))

    # Locks

    def acquire(self):
        self.lease = self.call("lease/grant", TTL=int(self.options.get("lease", 2)))["ID"]
        self.channel.send("lock/lock", {"name": encoded("lock"), "lease": self.lease})
        if not self.channel.has_data(0.5):
            self.channel.socket.close()
            self.connect()
            self.release()
            raise Conflict("the lock is taken")
        key = self.channel.reply()["key"]
        # Renew the lease, because part of its TTL elapsed while waiting for the lock.
        self.renew()
        for each in self.call("kv/range", key=key).get("kvs", []):
            return int(each["create_revision"])
        raise Failed("the lease has expired")

    def renew(self):
        if "TTL" not in self.call("lease/keepalive", ID=self.lease)["result"]:
            raise Failed("the lease has expired")

    def release(self):
        self.call("lease/revoke", ID=self.lease)

    # Watches

    def change(self, key, value):
        reply = self.delete(f"w{key}") if value is None else self.write(f"w{key}", value)
        return int(reply["header"]["revision"]) if value is not None or "deleted" in reply else None

    def compact(self, revision):
        try:
            self.call("kv/compaction", revision=revision, physical=True)
        except Refused as error:
            if "has been compacted" not in str(error):
                raise

    def open_watch(self, revision):
        self.stream, self.next = Channel(self.address, self.token), revision
        self.stream.send("watch", {"create_request": {"key": encoded("w"), "range_end": encoded("x"), "start_revision": revision}})
        self.stream.headers()

    def watch(self, start):
        latest = int(self.call("kv/range", key=encoded("w"))["header"]["revision"])
        # About one in four watch operations resumes on a new stream. The rest reuse the open stream.
        if not self.stream or self.next != start or latest % 4 == 0:
            self.open_watch(start)
        events = []
        while self.next <= latest:
            if not self.stream.has_data(0.5):
                raise Failed(f"the watch has stopped before revision {self.next}, and the store is at {latest}")
            line = self.stream.chunk()
            while not line.endswith(b"\n"):
                line += self.stream.chunk()
            result = json.loads(line)["result"]
            if result.get("canceled") and events:
                self.stream = None
                break
            if result.get("canceled"):
                start = int(result["compact_revision"])
                self.open_watch(start)
            for event in result.get("events", []):
                pair = event["kv"]
                value = None if event.get("type") == "DELETE" else int(decoded(pair["value"]))
                events.append([int(pair["mod_revision"]), int(decoded(pair["key"])[1:]), value])
                self.next = events[-1][0] + 1
        return {"from": start, "events": events}


serve(EtcdClient)
