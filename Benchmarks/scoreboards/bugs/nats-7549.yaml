name: nats-7549
extends: ../hunts/nats.yaml
description: A bit flip on one of three servers loses acknowledged writes.
expected_verdict: {violation: linearizable}
seed: 13
workload.mix: {put: 100%}
workload.keys: 100
workload.stop: 8s
workload.start: 2s
faults:
  - {at: 10s, damage: {nodes: n1, path: "*/faultline/msgs/*.blk"}}
  - {at: 10s, for: 100ms, crash: all}
sweep: {seeds: 11..20}
