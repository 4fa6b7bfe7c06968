name: galera-stale-read
extends: ../hunts/galera.yaml
description: A read misses a write that another node has acknowledged.
expected_verdict: {violation: linearizable}
seed: 2
workload: {type: register, clients: 6, keys: 1, think: 5ms, stop: 1s}
sweep: {seeds: 1..10}
