faultline: 1
name: restarting-leaders
extends: calm.yaml
description: The leader crashes about every minute, for 18 minutes.
faults: [{every: 45s..75s, between: [2m, 20m], one_of: [{crash: leader, for: 5s}]}]
