"""Performs the operations of every workload on a dictionary of strings. Most come from the client library, so a workload that the
built-in clients learn needs no code here."""

import json

from faultline_client import Client, Conflict


class Store(Client):
    def __init__(self, data):
        self.data, self.options = data, {}

    def get(self, key):
        return self.data.get(str(key))

    def put(self, key, text):
        self.data[str(key)] = text

    def delete(self, key):
        self.data.pop(str(key), None)

    def cas(self, key, old, new):
        return self.write_if({key: old}, {key: new})

    def write_if(self, expected, texts):
        if any(self.get(key) != text for key, text in expected.items()):
            return False
        for key, text in texts.items():
            self.put(key, text)
        return True

    def begin(self):
        """The server performs one operation at a time."""

    commit = begin

    def perform(self, workload, f, key=None, value=None, client=None, **more):
        if workload == "strings":
            return self.get(key) if f == "get" else self.write_if(*value)
        if workload == "echo":
            return value
        if workload.endswith("lock"):
            return self.lock(f, client, value)
        if workload == "total-queue" and f != "enqueue":
            # Nothing is ever removed, so a lost response loses no element.
            elements = self.get_list("queue")
            return elements if f == "drain" else next(iter(elements), None)
        return super().perform("g-set" if workload == "broadcast" else workload, f, key, value, **more)

    def lock(self, f, client, token):
        """The lock has no lease. A client that has lost a response gets it again."""
        if f == "release":
            return self.delete("owner") if self.get("token") == str(token) else None
        if self.get("owner") not in (None, client):
            raise Conflict("the lock is taken")
        self.put("owner", client)
        return token or self.increment("token", 1)

    def change(self, key, value):
        events = json.loads(self.get("events") or "[]")
        self.put("events", json.dumps(events + [[len(events) + 1, key, value]]))
        return len(events) + 1

    def compact(self, revision):
        pass

    def watch(self, start):
        return {"from": start, "events": [event for event in json.loads(self.get("events") or "[]") if event[0] >= start]}
