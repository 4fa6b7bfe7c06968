# F01: A client keeps requesting a session from the same dead server until it recovers.
faultline: 1
name: f01-availability-1
description: A client without a session first contacts a server that is down. It must not wait for that server to recover.
seed: 1
duration: 10s
cluster: {nodes: 3, program: raft-kv}
workload: {clients: 3, rate: 50/s, mix: {put: 100%}, start: 2s, stop: 8s}
faults:
  - {at: 1s, for: 6s, crash: n1}
expect: [safety, {measure: availability, at_least: 99%}]
