faultline: 1
name: lifeguard-intervals
description: >-
  The interval experiment from the Lifeguard paper: 16 of 128 members are repeatedly unable to send or receive for
  16,384 ms while their timers run. The failure detector is plain SWIM with an 8 s suspicion timeout.
duration: 140s
cluster:
  nodes: 128
  program: mesh
  mesh: {hello: none, probe_timeout: 500ms, suspicion: 1, targets: round_robin}
network: {transport: datagram, latency: 100us..300us}
faults:
  - every: 16400ms
    between: [0s, 120s]
    one_of:
      - partition: {from: [n1, n2, n3, n4, n5, n6, n7, n8, n9, n10, n11, n12, n13, n14, n15, n16], to: all}
        hold: true
        for: 16384ms
  - every: 16400ms
    between: [0s, 120s]
    one_of:
      - partition: {from: all, to: [n1, n2, n3, n4, n5, n6, n7, n8, n9, n10, n11, n12, n13, n14, n15, n16]}
        hold: true
        for: 16384ms
expect: [safety]
