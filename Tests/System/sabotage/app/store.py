"""Performs the operations of every workload on a dictionary of strings."""

import json


class Conflict(Exception):
    def __str__(self):
        return "conflict: " + super().__str__()


class Store:
    def __init__(self, data):
        self.data = data

    def get(self, key):
        return self.data.get(str(key))

    def put(self, key, text):
        self.data[str(key)] = text

    def delete(self, key):
        self.data.pop(str(key), None)

    def write_if(self, expected, texts):
        if any(self.get(key) != text for key, text in expected.items()):
            return False
        for key, text in texts.items():
            self.put(key, text)
        return True

    def number(self, key, default=None):
        return default if self.get(key) is None else int(self.get(key))

    def increment(self, key, amount):
        self.put(key, str(self.number(key, 0) + amount))
        return self.number(key)

    def elements(self, key):
        return [int(word) for word in (self.get(key) or "").split(",") if word]

    def append(self, key, element):
        self.put(key, ",".join(map(str, self.elements(key) + [element])))

    def perform(self, workload, f, key=None, value=None, expected=None, client=None, **_):
        if workload == "strings":
            return self.get(key) if f == "get" else self.write_if(*value)
        if workload.endswith("lock"):
            return self.lock(f, client, value)
        if workload.endswith("counter"):
            return self.number("counter", 0) if f == "read" else self.increment("counter", value)
        if workload == "watch":
            return self.watch(value) if f == "watch" else None if f == "compact" else self.change(key, value if f == "put" else None)
        if workload == "bank" and f == "read":
            return [self.number(account, value["initial"]) for account in range(value["accounts"])]
        return {
            "echo": lambda: value,
            "get": lambda: self.number(key),
            "get_list": lambda: self.elements(key),
            "read": lambda: self.elements("set"),
            "put": lambda: self.put(key, str(value)),
            "delete": lambda: self.delete(key),
            "cas": lambda: self.write_if({key: None if expected is None else str(expected)}, {key: str(value)}),
            "append": lambda: self.append(key, value),
            "add": lambda: self.append("set" if key is None else key, value),
            "broadcast": lambda: self.append("set", value),
            "txn": lambda: [self.step(*step, workload == "list-append") for step in value],
            "transfer": lambda: self.transfer(value["from"], value["to"], value["amount"], value["initial"]),
            "generate": lambda: self.increment("ids", 1),
            "enqueue": lambda: self.append("queue", value),
            "dequeue": lambda: next(iter(self.take(1, workload)), None),
            "drain": lambda: self.take(None, workload),
            "send": lambda: self.append(key, value) or len(self.elements(key)) - 1,
            "poll": lambda: {log: list(enumerate(self.elements(log)))[offset:] for log, offset in value.items()},
            "commit_offsets": lambda: self.data.update({f"offset-{log}": str(offset) for log, offset in value.items()}),
            "list_committed_offsets": lambda: {log: self.number(f"offset-{log}") for log in value},
        }[f]()

    def step(self, kind, key, value, has_lists):
        if kind == "r":
            return [kind, key, self.elements(key) if has_lists else self.number(key)]
        self.put(key, str(value)) if kind == "w" else self.append(key, value)
        return [kind, key, value]

    def transfer(self, source, target, amount, initial):
        own, other = self.number(source, initial), self.number(target, initial)
        return own >= amount and self.write_if({}, {source: str(own - amount), target: str(other + amount)})

    def take(self, count, workload):
        """In a `total-queue`, nothing is ever removed, so a lost response loses no element."""
        elements = self.elements("queue")
        if workload != "total-queue":
            self.put("queue", ",".join(map(str, elements[count:] if count else [])))
        return elements[:count]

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

    def watch(self, start):
        return {"from": start, "events": [event for event in json.loads(self.get("events") or "[]") if event[0] >= start]}
