faultline: 1
name: noisy-neighbor
duration: 60s
cluster:
  nodes: 6
  program: mesh
  restart_after: 5s
  mesh:
    requests: 120/s
    timeout: 1s
    work: {exponential: {mean: 15ms}}
    healing: {interval: 2s, coordinators: 3, policy: move_keys_first}
network: {transport: datagram, latency: 1ms..5ms}
faults: [{at: 10s, for: 45s, load: {nodes: n4, cpu: 95%, of: host}}]
expect: [safety, {measure: availability, at_least: 95%}]
