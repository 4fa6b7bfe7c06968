#!/usr/bin/env python3
"""Reproduces the PySyncObj findings in results/findings.md without Faultline, with the library's default settings.

Three nodes run in this process. Their transport delivers the messages of each link in order, as TCP does, and the
script only chooses when. It exits with 0 if all findings reproduce.

Usage: PYTHONPATH=/opt/pysyncobj-0.3.17 Benchmarks/upstream/reproduce_pysyncobj.py
"""

import collections
import itertools
import pickle
import time

from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, replicated
from pysyncobj.transport import Transport

NAMES = ["n1:1", "n2:1", "n3:1"]
BATCH_BYTES = SyncObjConf().appendEntriesBatchSizeBytes
# Two such values fill one batch.
LARGE = "x" * (BATCH_BYTES * 2 // 3)
HEARTBEAT_SECONDS = SyncObjConf().appendEntriesPeriod
TIMEOUT_SECONDS = 20


class Store(SyncObj):
    def __init__(self, name, transport):
        others = [other for other in NAMES if other != name]
        super().__init__(name, others, SyncObjConf(autoTick=False), transport=transport)
        self.items = {}

    @replicated
    def put(self, key, value):
        self.items[key] = value


class QueueTransport(Transport):
    def __init__(self, name, links):
        super().__init__(None, None, None)
        self.name, self.links = name, links

    def send(self, node, message):
        self.links[self.name, node.id].append(message)
        return True


class Cluster:
    def __init__(self):
        self.links = collections.defaultdict(collections.deque)
        self.transports = {name: QueueTransport(name, self.links) for name in NAMES}
        self.stores = {name: Store(name, self.transports[name]) for name in NAMES}
        for name, other in itertools.permutations(NAMES, 2):
            self.transports[name]._onNodeConnected(self.stores[other].selfNode)

    def deliver(self, source, target, count=None):
        link = self.links[source, target]
        for _ in range(len(link) if count is None else count):
            self.transports[target]._onMessageReceived(self.stores[source].selfNode, link.popleft())

    def tick(self, name):
        """Lets one node work for long enough to send its entries."""
        self.stores[name].doTick()
        time.sleep(HEARTBEAT_SECONDS * 1.1)
        self.stores[name].doTick()

    def run(self, names, until=lambda: False, seconds=TIMEOUT_SECONDS):
        """Runs these nodes and loses the messages of all others. Returns whether `until` became true."""
        deadline = time.monotonic() + seconds
        while not until() and time.monotonic() < deadline:
            for name in names:
                self.stores[name].doTick(0.002)
            for source, target in itertools.permutations(NAMES, 2):
                if source in names and target in names:
                    self.deliver(source, target)
                self.links[source, target].clear()
        return until()

    def elect(self, names):
        """Returns the names with the leader first."""
        assert self.run(names, until=lambda: any(self.stores[name]._isLeader() for name in names))
        self.run(names, seconds=HEARTBEAT_SECONDS * 4)
        return sorted(names, key=lambda name: not self.stores[name]._isLeader())


def lose_acknowledged_writes():
    cluster = Cluster()
    leader, follower, lagging = cluster.elect(NAMES)
    results = {}
    for key in range(6):
        cluster.stores[leader].put(key, LARGE, callback=lambda _, reason, key=key: results.update({key: reason}))
    cluster.tick(leader)
    cluster.deliver(leader, follower)
    # The response to the first batch makes the leader send the other two again.
    while cluster.stores[leader].getStatus()[f"next_node_idx_server_{follower}"] > 5:
        cluster.deliver(follower, leader, 1)
    cluster.tick(leader)
    cluster.deliver(follower, leader)
    cluster.stores[leader].doTick()
    # The follower truncates its log after the second batch, and the leader crashes.
    cluster.deliver(leader, follower, 1)
    successor, _ = cluster.elect([follower, lagging])
    acknowledged = {key for key, reason in results.items() if reason == FAIL_REASON.SUCCESS}
    lost = acknowledged - cluster.stores[successor].items.keys()
    return lost and f"{len(lost)} of {len(acknowledged)} acknowledged writes are lost"


def catches_up(value):
    """Returns whether a deposed leader with uncommitted entries receives ten writes of `value`."""
    cluster = Cluster()
    deposed, *majority = cluster.elect(NAMES)
    for key in range(3):
        cluster.stores[deposed].put(key, "uncommitted")
    cluster.tick(deposed)
    leader, follower = cluster.elect(majority)
    for key in range(10):
        cluster.stores[leader].put(key, value)
    assert cluster.run(majority, until=lambda: len(cluster.stores[follower].items) == 10)
    # After another election, the leader has to search for the end of the common log.
    assert cluster.run([follower], until=lambda: cluster.stores[follower]._getLeader() is None)
    assert cluster.run(majority, until=cluster.stores[follower]._isLeader)
    return cluster.run(NAMES, until=lambda: len(cluster.stores[deposed].items) == 10)


def stall_follower():
    assert catches_up("small"), "the control, whose entries fit into one batch, must pass"
    return not catches_up(LARGE) and f"a follower has not caught up after {TIMEOUT_SECONDS} s"


def raise_in_follower():
    cluster = Cluster()
    leader, follower, _ = cluster.elect(NAMES)
    for size in range(2 * BATCH_BYTES - 100, 2 * BATCH_BYTES, 10):
        cluster.stores[leader].put(size, "x" * size)
        try:
            assert cluster.run(NAMES, until=lambda size=size: size in cluster.stores[follower].items)
        except (EOFError, IndexError, pickle.UnpicklingError) as error:
            return f"a value of {size} bytes raises {type(error).__name__} in a follower"
    return None


if __name__ == "__main__":
    for finding in lose_acknowledged_writes, stall_follower, raise_in_follower:
        outcome = finding()
        if not outcome:
            raise SystemExit(f"{finding.__name__} did not reproduce")
        print(outcome)
