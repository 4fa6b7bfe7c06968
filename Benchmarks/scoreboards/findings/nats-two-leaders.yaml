name: nats-two-leaders
extends: ../newest/nats.yaml
description: A NATS leader whose disk stalls cannot step down, and answers reads with old values. The built-in client must not believe them.
network: {latency: 300us}
workload: {type: register, clients: 3, keys: 1, think: 400ms, timeout: 200ms, start: 10s}
faults: [{at: 13s, for: 12s, disk: {nodes: leader, stall: true}}]
