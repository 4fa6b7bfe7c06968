faultline: 1
name: mesh-heal-stalls
description: A node stalls for four seconds in every ten.
seed: 1
extends: heal-gray-failure.yaml
faults: [{every: 10s, between: [10s, 110s], one_of: [{pause: n4, for: 4s}]}]
# The clients of the stalled node are not served whoever owns the keys, so the oracle has 96 % too.
expect: [safety, {measure: utility, at_least: 95%}, {measure: wrong_actions, at_most: 0}]
