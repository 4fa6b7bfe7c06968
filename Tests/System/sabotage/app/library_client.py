"""A client on top of `faultline_client` with only reads and conditional writes, from which Faultline builds the workloads."""

from fast_start import connect, json, send

import _socket

from faultline_client import Conflict, Failed, OptimisticClient, serve

# These need more than a key-value store.
ON_SERVER = "echo", "broadcast", "total-queue", "lock", "fenced-lock", "watch"


class LibraryClient(OptimisticClient):
    def connect(self):
        self.stream = connect(self.server)

    def call(self, **request):
        send(self.stream, json.dumps(request | {"client": _socket.gethostname()}) + "\n")
        outcome = json.loads(self.stream.readline())
        if outcome["type"] == "ok":
            return outcome["value"]
        kind = Conflict if outcome["error"].startswith("conflict") else Failed if outcome["type"] == "fail" else OSError
        raise kind(outcome["error"])

    def read(self, key):
        text = self.call(workload="strings", f="get", key=key)
        return text, text

    def write(self, key, text):
        self.write_if({}, {key: text})

    def write_if(self, versions, texts):
        return self.call(workload="strings", f="write_if", value=[versions, texts])

    def perform(self, **operation):
        return self.call(**operation) if operation["workload"] in ON_SERVER else NotImplemented


serve(LibraryClient)
