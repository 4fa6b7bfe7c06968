"""A planner that acts only if requests are affected, and moves keys only if other nodes have spare capacity.

Score it from a checkout, or with the wheel installed:

    ./faultline score --command "python3 python/examples/threshold.py"
    faultline score --command "python3 -m faultline_examples.threshold"
"""

import json
import sys

DISRUPTIVE = ("restart", "failover", "quarantine")


def plan(request):
    observation = request["observation"]
    is_slow = observation["latency"] > observation["timeout"] / 2
    for remedy in request["remedies"]:
        if remedy in DISRUPTIVE and observation["peer_load"] > 0.85:
            continue
        if remedy == "throttle" and not is_slow:
            continue
        if request["cause"] == "runaway" and not is_slow:
            continue
        if request["cause"] == "memory_pressure" and observation["memory_growth"] == 0:
            continue
        return {"remedy": remedy}
    return {"wait": 2}


for line in sys.stdin:
    print(json.dumps(plan(json.loads(line))), flush=True)
