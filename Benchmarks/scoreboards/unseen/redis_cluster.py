"""A client for Redis Cluster. With the argument `check`, verifies that the cluster has converged."""

import binascii
import itertools
import os
import socket
import sys

# The keys are in the first slots of each shard, because those are the slots that `redis-cli` moves.
SLOTS = [first + offset for offset in range(2) for first in (0, 5461, 10923)]


def read(stream):
    line = stream.readline().decode().strip()
    if not line:
        raise OSError("connection closed")
    if line[0] == "*":
        return [read(stream) for _ in range(int(line[1:]))]
    if line[0] == "$":
        return None if line == "$-1" else stream.read(int(line[1:]) + 2).decode().strip()
    return line.lstrip("+:")


def call(streams, host, command):
    if host not in streams:
        streams[host] = socket.create_connection((host, 6379), 0.5).makefile("rwb")
    streams[host].write(f"{command}\r\n".encode())
    streams[host].flush()
    return read(streams[host])


def check():
    streams, nodes = {}, os.environ["NODES"].split(",")
    owners = [sorted((*each[:2], each[2][2]) for each in call(streams, node, "cluster slots")) for node in nodes]
    if any(each != owners[0] for each in owners):
        sys.exit("the nodes disagree about the owners of the slots")
    if sum(int(last) - int(first) + 1 for first, last, _ in owners[0]) != 16384:
        sys.exit("a slot has no owner")
    for node in nodes:
        role, primary, *rest = call(streams, node, "role")
        if role == "slave" and rest[1] != "connected":
            sys.exit(f"{node} is not connected to its primary")
        if role == "slave" and call(streams, node, "debug digest") != call(streams, primary, "debug digest"):
            sys.exit(f"{node} has other data than its primary")


def run_client():
    from faultline_client import Client, Failed, serve

    tags = {}
    for number in itertools.takewhile(lambda _: len(tags) < len(SLOTS), itertools.count()):
        if (slot := binascii.crc_hqx(b"%d" % number, 0) % 16384) in SLOTS:
            tags[slot] = number

    class ClusterClient(Client):
        def connect(self):
            self.streams, self.owners = {}, {}

        def request(self, verb, key, value=""):
            slot = SLOTS[int(key[1:]) % len(SLOTS)]
            host = self.owners.get(slot, self.server)
            for _ in range(5):
                response = call(self.streams, host, f"{verb} {{{tags[slot]}}}{key} {value}")
                if not response or response[0] != "-":
                    return response
                if not response.startswith(("-MOVED", "-ASK")):
                    raise Failed(response)
                host = response.split()[2].partition(":")[0]
                if response.startswith("-ASK"):
                    call(self.streams, host, "asking")
                else:
                    self.owners[slot] = host
            raise Failed("too many redirections")

        def get(self, key):
            return self.request("get", key)

        def put(self, key, text):
            self.request("set", key, text)

        def delete(self, key):
            self.request("del", key)

    serve(ClusterClient)


check() if sys.argv[1:] == ["check"] else run_client()
