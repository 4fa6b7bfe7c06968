faultline: 1
name: links-flap
description: Links flap with a duty cycle. First the leader's links flap, then one follower's with messages held, then those between two halves. Every node recovers.
seed: 21
duration: 32s
cluster:
  nodes: 5
  program: raft-kv
network:
  latency: {uniform: [1ms, 5ms]}
workload:
  clients: 4
  rate: 100/s
  mix: {put: 40%, get: 45%, cas: 10%, delete: 5%}
  keys: {uniform: {count: 48}}
  start: 1s
  stop: 31s
faults:
  - {at: 4s, for: 5s, partition: {from: leader, to: others}, flap: {up: 200ms, down: 100ms}}
  - {at: 11s, for: 5s, partition: {isolate: follower}, hold: true, flap: {up: 50ms..400ms, down: 50ms..400ms}}
  - {at: 18s, for: 6s, partition: halves, flap: {up: {exponential: {mean: 300ms, min: 20ms}}, down: {exponential: {mean: 300ms, min: 20ms}}}}
expect:
  - safety
  - linearizable
  - recovers: {within: 2s}
  - {measure: operations_ok, at_least: 1500}
