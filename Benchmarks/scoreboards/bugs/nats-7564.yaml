name: nats-7564
extends: ../hunts/nats.yaml
description: JetStream acknowledges writes that it has not synced.
expected_verdict: {violation: linearizable}
workload.start: 2s
workload.stop: 16s
faults: [{at: 8s, for: 1s, power: all}]
sweep: {seeds: 1..10}
