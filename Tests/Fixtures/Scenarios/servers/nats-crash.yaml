faultline: 1
name: nats-crash
extends: ../../../../scenarios/servers/nats-steady.yaml
description: >-
  The leader of a JetStream stream is killed and restarts twelve seconds later.
faults: [{at: 12s, for: 12s, crash: leader}]
expect: [safety, linearizable, recovers: {within: 20s}]
