faultline: 1
name: d45-wall-clock-lease
description: The wall clock of the partitioned leader jumps back. The workload has more clients and one key.
extends: ../raft.yaml
seed: 1
duration: 4s
workload: {type: register, clients: 12, keys: 1, rate: 20/s, start: 700ms, timeout: 2s, mix: {get: 70%, put: 30%}}
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 1200ms, for: 1500ms, partition: {isolate: n1}}
  - {at: 1210ms, clock: {nodes: n1, step: -1s}}
