"""A loop for consensus clusters that acts on the first bad reading, instead of waiting for the thresholds.

./faultline score --system cluster --replaces loop --command "python3 python/examples/eager_cluster_loop.py"
"""

import json
import sys

MAX_SILENCE = 2
MAX_SYNC_TIME = 0.1


def remediation(sensors, is_leader):
    has_slow_disk = sensors["sync_time"] > MAX_SYNC_TIME
    if is_leader and (has_slow_disk or sensors["slowness"] > 2 or sensors["foreign_cpu"] > 0.8):
        return "transfer_leadership"
    if has_slow_disk or sensors["silence"] > MAX_SILENCE or sensors["restarts"] > 2:
        return "replace"
    return None


for line in sys.stdin:
    cluster = json.loads(line)["observation"]
    actions = [
        {"remediation": chosen, "subject": name}
        for name, member in cluster["members"].items()
        if member["role"] != "spare" and (chosen := remediation(member["sensors"], name == cluster["leader"]))
    ]
    # The cluster runs one remediation at a time.
    print(json.dumps({"actions": actions[:1]}), flush=True)
