faultline: 1
name: d44-read-inherits-confirmation
description: Confirmations reach the old leader after its successor has committed a write. The workload has more clients and one key.
extends: ../raft.yaml
seed: 4
duration: 4s
workload: {type: register, clients: 12, keys: 1, rate: 20/s, start: 700ms, timeout: 2s, mix: {get: 70%, put: 30%}}
faults:
  - {at: 0ms, for: 650ms, clock: {nodes: [n2, n3], freeze: true}}
  - {at: 1500ms, for: 1s, latency: {from: [n2, n3], to: n1, add: 800ms}}
  - {at: 1650ms, for: 1200ms, partition: {from: n1, to: others}}
