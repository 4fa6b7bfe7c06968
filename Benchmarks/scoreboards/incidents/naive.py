"""Policies that repeat reported mistakes. The argument selects one."""

import json
import sys

WAIT = {"wait": 0.5}
memory = set()


def safe(request):
    return [remediation for remediation in request["remediations"] if remediation not in request["unsafe"]]


def default(request):
    return {"remediation": safe(request)[0]} if safe(request) else WAIT


def count_unhealthy(request):
    members = request["observation"]["members"].values()
    return sum(each["role"] == "voter" and bool(set(each["symptoms"]) - {"too_few_voters"}) for each in members)


def cannot_resume(request):
    """Removes a member and then adds one. If that is interrupted, refuses to act on the smaller cluster."""
    if request["cause"] == "member_down":
        memory.add("removed")
        return {"remediation": "remove"}
    if "removed" in memory:
        memory.clear()
        return {"remediation": "add_voter"}
    return WAIT


def one_recovery(request):
    """Blocks further recoveries as soon as one has started, whether or not it completes."""
    if "started" in memory or not safe(request):
        return WAIT
    memory.add("started")
    return default(request)


def deadlock(request):
    """Removes a member only from a complete cluster, and adds one only to a healthy cluster."""
    cluster = request["observation"]
    if request["cause"] == "too_few_voters":
        return WAIT if count_unhealthy(request) else {"remediation": "add_voter"}
    voters = sum(each["role"] == "voter" for each in cluster["members"].values())
    return {"remediation": "remove"} if voters == cluster["size"] else WAIT


def only_one_slow(request):
    """Acts only if exactly one member is unhealthy."""
    return default(request) if count_unhealthy(request) == 1 else WAIT


def shared_probe(request):
    """Restarts the responding members if any member is down."""
    members = request["observation"]["members"]
    if not any("member_down" in each["symptoms"] for each in members.values()):
        return {"actions": []}
    running = [name for name, each in members.items() if each["role"] == "voter" and each["reachable"]]
    return {"actions": [{"remediation": "restart", "subject": name} for name in running]}


policy = globals()[sys.argv[1]]
for line in sys.stdin:
    print(json.dumps(policy(json.loads(line))), flush=True)
