"""A key-value store on PySyncObj. Reads go through the log, and followers forward requests. See client.py."""

import contextlib
import json
import os
import select
import socket
import sys
import zlib

from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, replicated
from pysyncobj.transport import TCPTransport

ROLES = ["follower", "candidate", "leader"]
REJECTIONS = FAIL_REASON.QUEUE_FULL, FAIL_REASON.MISSING_LEADER, FAIL_REASON.REQUEST_DENIED


class ReportingTransport(TCPTransport):
    def _onMessageReceived(self, node, message):
        super()._onMessageReceived(node, message)
        report()


class Store(SyncObj):
    def __init__(self, name):
        settings = SyncObjConf(
            autoTick=False,
            journalFile="journal",
            fullDumpFile="dump",
            dynamicMembershipChange=True,
            commandsWaitLeader=False,
            connectionRetryTime=0.5,
            logCompactionMinEntries=int(os.environ["SNAPSHOT_EVERY"]),
            appendEntriesBatchSizeBytes=int(os.environ["BATCH_BYTES"]),
            appendEntriesUseBatch=os.environ["BATCH"] == "1",
            onStateChanged=lambda old, new: print("became", ROLES[new]),
        )
        others = [f"{node}:7001" for node in os.environ["NODES"].split(",") if node != name]
        super().__init__(f"{name}:7001", others, settings, transportClass=ReportingTransport)
        self.items, self.checksum = {}, 0

    @replicated
    def execute(self, verb, key, value):
        self.checksum = zlib.crc32(f"{verb} {key} {value}".encode(), self.checksum)
        if verb == "get":
            return self.items.get(key)
        self.items[key] = value if verb == "put" else None


def is_member(address):
    """Returns whether this node is the leader and has the member, so that a request to add it can be retried."""
    status = store.getStatus()
    is_known = address == str(status["self"]) or f"partner_node_status_server_{address}" in status
    return ROLES[status["state"]] == "leader" and is_known


def handle(link, verb, key, value):
    def respond(result, reason=FAIL_REASON.SUCCESS):
        failure = "rejected" if reason in REJECTIONS else "unknown"
        with contextlib.suppress(OSError):
            link.send(f"ok {result or ''}\n".encode() if reason == FAIL_REASON.SUCCESS else f"{failure}\n".encode())

    if verb == "members":
        respond(store.getStatus()["partner_nodes_count"] + 1)
    elif verb == "compact":
        respond(store.forceLogCompaction())
    elif verb == "add" and is_member(f"{key}:7001"):
        respond(None)
    elif verb == "add":
        store.addNodeToCluster(f"{key}:7001", callback=respond)
    elif verb == "remove":
        store.removeNodeFromCluster(f"{key}:7001", callback=respond)
    else:
        store.execute(verb, key, value, callback=respond)


def report():
    """Prints the node's state if it changed. `matched` is the sum of a leader's match indexes in one epoch."""
    global epoch, tenure, reported
    status = store.getStatus()
    term, role = status["raft_term"], ROLES[status["state"]]
    matches = {key: index for key, index in status.items() if key.startswith("match_idx_server") and role == "leader"}
    if tenure != (term, set(matches)):
        epoch, tenure = epoch + 1, (term, set(matches))
    state = {"term": term, "role": role, "commit": status["commit_idx"], "applied": status["last_applied"]}
    state |= {"checksum": store.checksum, "matched": epoch * 10**6 + sum(matches.values())}
    if state != reported:
        reported = state
        sys.stdout.write(json.dumps({"values": state}) + "\n")


store = Store(sys.argv[1])
listener = socket.create_server(("", 7000))
links, reported, epoch, tenure = [listener], None, 0, None
while True:
    store.doTick(0.05)
    report()
    for link in select.select(links, [], [], 0)[0]:
        if link is listener:
            links.append(listener.accept()[0])
            continue
        words = []
        with contextlib.suppress(OSError):
            words = link.recv(100).decode().split()
        if words:
            handle(link, *words)
        else:
            links.remove(link)
            link.close()
