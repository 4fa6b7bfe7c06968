"""A planner that acts only if requests are affected, and moves keys only if other nodes have spare capacity.

Score it from a checkout, or with the wheel installed:

    ./faultline score --command "python3 python/examples/threshold.py"
    faultline score --command "python3 -m faultline_examples.threshold"
"""

import json
import sys

MOVES_KEYS = ("failover", "quarantine")


def plan(request):
    observation = request["observation"]
    is_slow = observation["latency"] > observation["timeout"] / 3
    is_affected = is_slow or request["cause"] not in ("cpu_saturation", "runaway")
    is_false_alarm = request["cause"] == "memory_pressure" and observation["memory_growth"] == 0
    if not is_affected or is_false_alarm:
        return {"wait": 1}
    # A restart loses the node's clients for a while, so this planner never chooses it.
    for remediation in request["remediations"]:
        if remediation == "restart" or remediation == "throttle" and not is_slow:
            continue
        if remediation in MOVES_KEYS and (observation["peer_load"] > 0.7 or request["cause"] == "cpu_saturation"):
            continue
        return {"remediation": remediation}
    return {"wait": 1}


for line in sys.stdin:
    print(json.dumps(plan(json.loads(line))), flush=True)
