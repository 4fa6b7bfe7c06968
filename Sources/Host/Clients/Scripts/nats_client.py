"""The built-in client for NATS JetStream.

Each key is a subject in one stream. A register holds the subject's last message, and a list holds all its messages.
"""

import base64
import itertools
import json
import os
import socket

from faultline_client import Client, ClientError, Failed, serve

# A replicated stream also rejects a conditional write while another write to its subject is in flight (10164).
NO_MESSAGE, WRONG_SEQUENCE = (10037,), (10071, 10164)
ABSENT, MARKER = "absent", "marker"
MAX_MARKERS = 16


class NATSClient(Client):
    def connect(self):
        self.socket = socket.create_connection((self.server, self.port(4222)))
        self.lines = self.socket.makefile("rb")
        self.inbox, self.numbers = f"inbox.{os.urandom(8).hex()}", itertools.count()
        greeting = {"verbose": False, "headers": True, "no_responders": True}
        if "user" in self.options:
            greeting |= {"user": self.options["user"], "pass": self.options.get("password", "")}
        elif "password" in self.options:
            greeting["auth_token"] = self.options["password"]
        self.socket.sendall(f"CONNECT {json.dumps(greeting)}\r\nSUB {self.inbox}.* 1\r\n".encode())
        stream = {"name": "faultline", "subjects": ["key.>"], "storage": "file", "num_replicas": int(self.options.get("replicas", 1))}
        self.request("$JS.API.STREAM.CREATE.faultline", json.dumps(stream))

    def request(self, subject, body, header="", allowed=()):
        inbox, headers = f"{self.inbox}.{next(self.numbers)}", f"NATS/1.0\r\n{header}\r\n"
        self.socket.sendall(f"HPUB {subject} {inbox} {len(headers)} {len(headers + body)}\r\n{headers}{body}\r\n".encode())
        for line in self.lines:
            if not line.endswith(b"\n"):
                break
            words = line.decode().split()
            if words[:1] == ["PING"]:
                self.socket.sendall(b"PONG\r\n")
            elif words[:1] == ["-ERR"]:
                raise OSError(" ".join(words[1:]).strip("'"))
            elif words[:1] in (["MSG"], ["HMSG"]):
                content = self.lines.read(int(words[-1]) + 2)
                if len(content) < int(words[-1]) + 2:
                    break
                if words[1] != inbox:
                    continue
                if content.startswith(b"NATS/1.0 503"):
                    raise Failed("no responders", code="no-responders")
                reply = json.loads(content[int(words[-2]) if words[0] == "HMSG" else 0 :])
                if "error" in reply and reply["error"].get("err_code") not in allowed:
                    raise OSError(reply["error"].get("description"))
                return reply
        raise ClientError("the server has closed the connection", code="connection-closed")

    def message(self, **query):
        message = self.request("$JS.API.STREAM.MSG.GET.faultline", json.dumps(query), allowed=NO_MESSAGE).get("message")
        return (message["seq"], base64.b64decode(message.get("data", "")).decode()) if message else (0, ABSENT)

    def mark(self, key):
        """Commits a message beside the key's values. A deposed leader still serves reads, but cannot commit."""
        return self.request(f"key.{key}.marker", MARKER)["seq"]

    def replace(self, key, sequence, text):
        return "error" not in self.request(f"key.{key}.value", text, f"Nats-Expected-Last-Subject-Sequence: {sequence}\r\n", WRONG_SEQUENCE)

    def last(self, key):
        """Any response may be from a deposed leader, so the messages after the value must lead to a new marker."""
        marker = self.mark(key)
        position, _ = sequence, text = self.message(last_by_subj=f"key.{key}.value")
        for _ in range(MAX_MARKERS):
            if position >= marker:
                return sequence, text
            position, found = self.message(seq=position + 1, next_by_subj=f"key.{key}.*")
            if not position:
                break
            sequence, text = (sequence, text) if found == MARKER else (position, found)
        # Only the leader can tell. Always asking it this way would hit nats-server#4320.
        if self.replace(key, sequence, text):
            return sequence, text
        raise Failed("the response was outdated", code="outdated-response")

    def get(self, key):
        return None if (text := self.last(key)[1]) == ABSENT else text

    def put(self, key, text):
        return self.request(f"key.{key}.value", text)["seq"]

    def delete(self, key):
        self.put(key, ABSENT)

    def cas(self, key, old, new):
        while True:
            sequence, text = self.last(key)
            if text != (ABSENT if old is None else old):
                return False
            if self.replace(key, sequence, new):
                return True

    def send(self, log, message):
        return self.put(log, str(message))

    def poll(self, log, offset):
        self.mark(log)
        pairs = []
        while (found := self.message(seq=max(offset, 1), next_by_subj=f"key.{log}.value"))[0]:
            pairs.append((found[0], int(found[1])))
            offset = found[0] + 1
        return pairs


serve(NATSClient)
