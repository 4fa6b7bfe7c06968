# Two servers temporarily have higher latency. A majority is unaffected, so commit latency is unchanged unless the
# leader is one of the two.
faultline: 1
name: added-latency
description: Messages from two random servers have 40 ms of extra latency for ten seconds.
seed: 5
duration: 25s
cluster: {nodes: 5, program: raft-kv}
network: {latency: {lognormal: {median: 1ms, p99: 8ms, min: 500us}}}
workload: {clients: 4, rate: 100/s, mix: {put: 50%, get: 50%}, timeout: 2s, stop: 23s}
faults:
  - {at: 5s, for: 10s, latency: {from: {random: 2}, to: others, add: 40ms}}
expect:
  - safety
  - linearizable
  - {recovers: {within: 3s}}
  - {measure: client_latency.p50, at_most: 120ms}
  - {measure: unavailability, at_most: 3s}
