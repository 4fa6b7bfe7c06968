"""Replaces a silent etcd member with the spare n4. Its mistake is that the plan exists only in memory."""

import json
import time
from collections import Counter
from urllib.request import urlopen


def etcd(node, path, **request):
    try:
        return json.load(urlopen(f"http://{node}:2379/v3/{path}", json.dumps(request).encode(), timeout=0.5))
    except OSError:
        return {}


print("watching the cluster", flush=True)
failures = Counter()
while True:
    time.sleep(1)
    for member in etcd("n1", "cluster/member/list").get("members", []):
        name = member.get("name")
        failures[name] = 0 if not name or etcd(name, "maintenance/status") else failures[name] + 1
        if failures[name] >= 4 and etcd("n1", "cluster/member/remove", ID=member["ID"]):
            print("removed", name, flush=True)
            while not etcd("n1", "cluster/member/add", peerURLs=["http://n4:2380"]):
                time.sleep(1)
            for order in "stop", "wipe", "start/joining":
                urlopen(f"http://127.0.0.1:7000/n4/{order}", b"")
