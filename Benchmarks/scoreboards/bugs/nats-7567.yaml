name: nats-7567
extends: ../hunts/nats.yaml
description: A power loss on one of three servers is enough to lose acknowledged writes.
expected_verdict: {violation: linearizable}
seed: 3
workload.start: 2s
workload.stop: 16s
faults:
  - {at: 6s, for: 3s, partition: {isolate: n1}}
  - {at: 8900ms, for: 100ms, power: n2}
  - {at: 9s, for: 8s, partition: {isolate: n3}}
sweep: {seeds: 1..10}
