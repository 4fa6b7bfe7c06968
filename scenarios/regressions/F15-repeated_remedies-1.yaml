# F15: A supervisor counts only the restarts that it requested itself.
#
# A node restarts twice while its supervisor is partitioned. With the bug, the supervisor restarts it twice more,
# although the limit is two.
faultline: 1
name: f15-repeated-remedies-1
seed: 1
duration: 260s
cluster:
  nodes: 7
  program: mesh
  restart_after: 5s
  mesh:
    topology: {small_world: {shortcuts: 1}}
    requests: 35/s
    timeout: 1s
    work: {exponential: {mean: 10ms}}
    memory: 1MiB
    healing: {arrangement: central, interval: 1s, coordinators: [n1, n3, n5], replace_after: never, remediations: [failover, restart, release], limit: {remediations: 2}}
network:
  transport: datagram
  latency: {uniform: [1ms, 5ms]}
resources: {memory: 512MiB, idle: 128MiB}
faults:
  - {at: 10s, for: 240s, leak: {nodes: n4, rate: 8MB/s}}
  - {at: 20s, for: 110s, partition: {isolate: n1}}
expect:
  - safety
  - {measure: hand_overs, at_least: 1}
  - {measure: repeated_remedies, at_most: 1}
