faultline: 1
name: mesh-heal-crash-loop
description: A node keeps crashing, but is never down for long enough to be declared dead.
seed: 1
extends: heal-gray-failure.yaml
faults: [{every: 9s, between: [10s, 110s], one_of: [{crash: n4, for: 7s}]}]
