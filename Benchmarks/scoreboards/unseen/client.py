"""A client for the three stores in this directory.

A request is one line, such as `put k1 5`. The response is `ok`, followed by the value for a `get`, or `rejected`
if the request had no effect, or `unknown`. After a rejection, the client tries the next node.
"""

import contextlib
import os
import socket

from faultline_client import Client, Failed, serve

NODES = os.environ["NODES"].split(",")


class StoreClient(Client):
    def connect(self):
        self.node, self.stream = NODES.index(self.server), None

    def request(self, line):
        for _ in NODES:
            if not self.stream:
                with contextlib.suppress(OSError), socket.create_connection((NODES[self.node], 7000), 0.2) as link:
                    link.settimeout(1)
                    self.stream = link.makefile("rwb", buffering=0)
            if self.stream:
                self.stream.write(f"{line}\n".encode())
                status, _, value = self.stream.read(100).decode().strip().partition(" ")
                if status == "ok":
                    return value or None
                if status != "rejected":
                    raise OSError(status or "connection closed")
            self.node, self.stream = (self.node + 1) % len(NODES), None
        raise Failed("no node accepted the request")

    def get(self, key):
        return self.request(f"get {key} 0")

    def put(self, key, text):
        self.request(f"put {key} {text}")

    def delete(self, key):
        self.request(f"delete {key} 0")


serve(StoreClient)
