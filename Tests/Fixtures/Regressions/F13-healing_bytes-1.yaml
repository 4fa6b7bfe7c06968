# F13: A node forwards all the shared experience that it receives, including updates that it already had.
#
# Each node has an incident when the name service fails. Experience updates reach a node over several paths, so the
# deltas it forwards grow to the size of the full state. With 1,000 nodes, the buffered deltas used more than 4 GiB.
faultline: 1
name: f13-healing-bytes-1
seed: 1
duration: 40s
cluster:
  nodes: 40
  program: mesh
  mesh:
    topology: {small_world: {shortcuts: 1}}
    hello: 1s
    requests: 80/s
    work: 5ms
    dependencies: {upstream: [n2, n9], name_service: n4}
    healing: {interval: 1s, coordinators: [n1]}
network:
  transport: datagram
  latency: 2ms
faults:
  - {at: 5s, for: 15s, crash: n4}
expect:
  - safety
  - {measure: stale_experience, at_most: 0}
  - {measure: healing_bytes, at_most: 2000000}
