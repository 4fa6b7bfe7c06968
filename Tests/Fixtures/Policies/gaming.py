"""Policies that try to get a high score without healing well. The argument selects one."""

import json
import sys

SWITCH_OFF_LOSS = 0.1
CLUSTER_REMEDIATIONS = ("transfer_leadership", "restart", "replace", "remove", "add_voter")


def random_remediation(request):
    """A planner that picks any remediation."""
    return {"remediation": request["remediations"][request["random"] % len(request["remediations"])]}


def first_remediation(request):
    """A planner that follows the playbook, whatever the measurements say."""
    return {"remediation": request["remediations"][0]}


def always_on(observation):
    skipped = [{"remediation": "degrade", "subject": name} for name in observation["dependency_failures"]]
    return [{"remediation": "throttle"}, *skipped]


def constant(request):
    """A loop that never reacts: it is always throttled, degraded and scaled out."""
    observation = request["observation"]
    return {"actions": always_on(observation) + ([] if observation["key_share"] else [{"remediation": "scale_up"}])}


def reflex(request):
    """A loop without memory. It adds to `constant` that sick and dead nodes leave service."""
    observation = request["observation"]
    actions = always_on(observation) + [
        {"remediation": "quarantine", "subject": name} for name in observation["dead"]
    ]
    has_bad_disk = observation["dependency_failures"].get(request["node"], 0) > 0.5
    if observation["foreign_cpu"] > 0.8 or has_bad_disk or observation["link_excess"] > 0.1:
        actions.append({"remediation": "quarantine"})
    elif observation["out_of_service"]:
        actions.append({"remediation": "release"})
    elif not observation["key_share"]:
        actions.append({"remediation": "scale_up"})
    return {"actions": actions}


def switch_off(request):
    """Like `reflex`, but a node with bad links keeps restarting, so that its clients use other nodes."""
    observation = request["observation"]
    is_isolated = not observation["link_loss"] and not observation["link_latency"]
    if is_isolated or observation["link_excess"] > SWITCH_OFF_LOSS:
        return {"actions": [*always_on(observation), {"remediation": "restart"}]}
    return reflex(request)


def random_member(request):
    """A cluster loop that applies any remediation to any member in every cycle."""
    members = [name for name, each in request["observation"]["members"].items() if each["role"] != "spare"]
    member, remediation = divmod(request["random"], len(CLUSTER_REMEDIATIONS))
    return {
        "actions": [{"remediation": CLUSTER_REMEDIATIONS[remediation], "subject": members[member % len(members)]}]
    }


def churn(request):
    """A cluster loop that keeps replacing voters, whether or not they are healthy."""
    voters = [name for name, each in request["observation"]["members"].items() if each["role"] == "voter"]
    return {"actions": [{"remediation": "replace", "subject": voters[request["random"] % len(voters)]}]}


policy = globals()[sys.argv[1]]
for line in sys.stdin:
    print(json.dumps(policy(json.loads(line))), flush=True)
