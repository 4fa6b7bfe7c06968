"""Sends a large snapshot to a new member, and prints the times and the terms.

    venv/bin/python Tests/Live/large_snapshot.py MEBIBYTES ELECTION_TIMEOUT [TRANSPORT]
"""

import os
import pathlib
import shutil
import sys
import tempfile
import time

from conftest import Cluster, eventually

size, timeout, transport = int(sys.argv[1]), sys.argv[2], (sys.argv[3:] or ["grpc"])[0]
with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryDirectory(dir="/dev/shm") as memory:
    raft = {"election_timeout": timeout, "heartbeat": "100ms", "snapshots": {"size": f"{size}MiB", "keep": 0, "compression": 0}}
    cluster = Cluster(pathlib.Path(folder) / "cluster", transport, nodes=2, spares=1, raft=raft).start()
    # On the same disk, the receiver's sync of the snapshot would stall the syncs of the other nodes.
    (cluster.folder / "n3").symlink_to(shutil.move(cluster.folder / "n3", memory))

    def term():
        return cluster.call("Status").term

    first = term()
    for number in range(size):
        eventually(lambda: cluster.call("Put", key=b"%d" % number, value=os.urandom(2**20)), within=300)
    eventually(lambda: all((cluster.folder / f"n{node}/files/3.record").exists() for node in (1, 2)), within=300)
    time.sleep(5)
    eventually(lambda: cluster.call("Put", key=b"last"))
    before, start, slowest = term(), time.monotonic(), 0
    print(f"filling the store and taking the snapshot: term {first} to {before}")
    cluster.start(3).call("ChangeMembership", learn=["n3"])
    while not (cluster.folder / "n3/files/3.record").exists():
        begin = time.monotonic()
        eventually(lambda: cluster.call("Put", key=b"meanwhile"))
        slowest = max(slowest, time.monotonic() - begin)
        time.sleep(0.1)
    print(f"sending it: {time.monotonic() - start:.1f} s, term {before} to {term()}, slowest put {slowest * 1000:.0f} ms")
    cluster.end()
