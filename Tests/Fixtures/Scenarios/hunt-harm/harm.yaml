faultline: 1
name: hunt-harm
description: Random traffic with retries under random faults. Searches for runs in which the default control loop scores more than one utility point below no loop; less than 1 % of runs do.
duration: 100s
cluster:
  nodes: 10
  program: mesh
  restart_after: 8s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 200/s
    traffic: [{random: {every: 100s, low: 0.3, high: 1.3}}, {random: {every: 15s, low: 0.7, high: 1.3}}]
    timeout: 1s
    retry: {attempts: 2, budget: 20%}
    work: {exponential: {mean: 30ms}}
    memory: 1MiB
    healing: {interval: 3s, handover: 300ms}
network: {transport: datagram, latency: 1ms..5ms}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - every: 10s..30s
    between: [10s, 70s]
    swarm: true
    one_of:
      - {crash: random, for: 30s}
      - {pause: random, for: 15s}
      - {partition: {isolate: random}, for: 20s}
      - {link: {from: random, to: all, loss: 20%}, for: 25s}
      - {load: {nodes: random, cpu: 95%}, for: 25s}
      - {load: {nodes: some, cpu: 60%, of: host}, for: 25s}
      - {load: {nodes: all, cpu: 40%, of: host}, for: 25s}
      - {leak: {nodes: some, rate: 15MB/s}, for: 25s}
      - {sensor: {nodes: some, cpu: 99%, memory: 95%}, for: 25s}
expect:
  - safety
  - {measure: utility_lost, at_most: 1%}
