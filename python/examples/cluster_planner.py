"""A planner for consensus clusters that tries a restart before it spends a spare on a silent member.

It runs unchanged on `raft-kv` and on real servers. Use it from a checkout, or with the wheel installed:

    policy: {command: [python3, python/examples/cluster_planner.py]}
    policy: {command: [python3, -m, faultline_examples.cluster_planner]}
"""

import json
import sys

restarted = set()


def plan(request):
    safe = [remediation for remediation in request["remediations"] if remediation not in request["unsafe"]]
    if request["cause"] == "member_down" and "restart" in safe and request["subject"] not in restarted:
        restarted.add(request["subject"])
        return {"remediation": "restart"}
    return {"remediation": safe[0]} if safe else {"wait": 1}


for line in sys.stdin:
    print(json.dumps(plan(json.loads(line))), flush=True)
