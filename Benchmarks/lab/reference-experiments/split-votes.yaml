reference_experiment: 1
name: split-votes
title: Split votes in closed form
source: "D. Ongaro, Consensus: Bridging Theory and Practice, Stanford University, 2014, chapter 9"
notes: |-
  In each case, s of n servers are up, and l is the latency divided by the width of the timeout range.
  The expected values come from Ongaro's formula. For variable latencies, they are his published rates
  from 200,000 trials.

  The formula assumes that all timers of a term start together, which is true only for a run's first
  term. The column "with fresh timers" therefore treats the next seed's first term as the term after a
  split vote. Within one run, servers restart their timers at different times, which makes another
  split less likely. The column "terms measured" shows that effect.
scenario: ../../../scenarios/papers/split-vote.yaml
elections: 100000
gate: {split_vote: closed_form}
cases:
  - name: n = 5, s = 5, l = 0.01
    set: {cluster.nodes: 5, network.latency: {constant: 10ms}, faults: []}
  - name: n = 5, s = 5, l = 0.05
    set: {cluster.nodes: 5, network.latency: {constant: 50ms}, faults: []}
  - name: n = 5, s = 5, l = 0.1
    set: {cluster.nodes: 5, network.latency: {constant: 100ms}, faults: []}
  - name: n = 5, s = 5, l = 0.2
    set: {cluster.nodes: 5, network.latency: {constant: 200ms}, faults: []}
  - name: n = 5, s = 5, l = 0.3
    set: {cluster.nodes: 5, network.latency: {constant: 300ms}, faults: []}
  - name: n = 5, s = 4, l = 0.01
    set: {cluster.nodes: 5, network.latency: {constant: 10ms}, faults: [{at: 0s, crash: [n5]}]}
  - name: n = 5, s = 4, l = 0.05
    set: {cluster.nodes: 5, network.latency: {constant: 50ms}, faults: [{at: 0s, crash: [n5]}]}
  - name: n = 5, s = 4, l = 0.1
    set: {cluster.nodes: 5, network.latency: {constant: 100ms}, faults: [{at: 0s, crash: [n5]}]}
  - name: n = 5, s = 4, l = 0.2
    set: {cluster.nodes: 5, network.latency: {constant: 200ms}, faults: [{at: 0s, crash: [n5]}]}
  - name: n = 5, s = 4, l = 0.3
    set: {cluster.nodes: 5, network.latency: {constant: 300ms}, faults: [{at: 0s, crash: [n5]}]}
  - name: n = 5, s = 3, l = 0.01
    set: {cluster.nodes: 5, network.latency: {constant: 10ms}, faults: [{at: 0s, crash: [n4, n5]}]}
  - name: n = 5, s = 3, l = 0.05
    set: {cluster.nodes: 5, network.latency: {constant: 50ms}, faults: [{at: 0s, crash: [n4, n5]}]}
  - name: n = 5, s = 3, l = 0.1
    set: {cluster.nodes: 5, network.latency: {constant: 100ms}, faults: [{at: 0s, crash: [n4, n5]}]}
  - name: n = 5, s = 3, l = 0.2
    set: {cluster.nodes: 5, network.latency: {constant: 200ms}, faults: [{at: 0s, crash: [n4, n5]}]}
  - name: n = 5, s = 3, l = 0.3
    set: {cluster.nodes: 5, network.latency: {constant: 300ms}, faults: [{at: 0s, crash: [n4, n5]}]}
  - name: n = 7, s = 6, l = 0.01
    set: {cluster.nodes: 7, network.latency: {constant: 10ms}, faults: [{at: 0s, crash: [n7]}]}
  - name: n = 7, s = 6, l = 0.05
    set: {cluster.nodes: 7, network.latency: {constant: 50ms}, faults: [{at: 0s, crash: [n7]}]}
  - name: n = 7, s = 6, l = 0.1
    set: {cluster.nodes: 7, network.latency: {constant: 100ms}, faults: [{at: 0s, crash: [n7]}]}
  - name: n = 7, s = 6, l = 0.2
    set: {cluster.nodes: 7, network.latency: {constant: 200ms}, faults: [{at: 0s, crash: [n7]}]}
  - name: n = 7, s = 6, l = 0.3
    set: {cluster.nodes: 7, network.latency: {constant: 300ms}, faults: [{at: 0s, crash: [n7]}]}
  - name: n = 9, s = 6, l = 0.01
    set: {cluster.nodes: 9, network.latency: {constant: 10ms}, faults: [{at: 0s, crash: [n7, n8, n9]}]}
  - name: n = 9, s = 6, l = 0.05
    set: {cluster.nodes: 9, network.latency: {constant: 50ms}, faults: [{at: 0s, crash: [n7, n8, n9]}]}
  - name: n = 9, s = 6, l = 0.1
    set: {cluster.nodes: 9, network.latency: {constant: 100ms}, faults: [{at: 0s, crash: [n7, n8, n9]}]}
  - name: n = 9, s = 6, l = 0.2
    set: {cluster.nodes: 9, network.latency: {constant: 200ms}, faults: [{at: 0s, crash: [n7, n8, n9]}]}
  - name: n = 9, s = 6, l = 0.3
    set: {cluster.nodes: 9, network.latency: {constant: 300ms}, faults: [{at: 0s, crash: [n7, n8, n9]}]}
  - name: n = 9, s = 5, l = 0.01
    set: {cluster.nodes: 9, network.latency: {constant: 10ms}, faults: [{at: 0s, crash: [n6, n7, n8, n9]}]}
  - name: n = 9, s = 5, l = 0.05
    set: {cluster.nodes: 9, network.latency: {constant: 50ms}, faults: [{at: 0s, crash: [n6, n7, n8, n9]}]}
  - name: n = 9, s = 5, l = 0.1
    set: {cluster.nodes: 9, network.latency: {constant: 100ms}, faults: [{at: 0s, crash: [n6, n7, n8, n9]}]}
  - name: n = 9, s = 5, l = 0.2
    set: {cluster.nodes: 9, network.latency: {constant: 200ms}, faults: [{at: 0s, crash: [n6, n7, n8, n9]}]}
  - name: n = 9, s = 5, l = 0.3
    set: {cluster.nodes: 9, network.latency: {constant: 300ms}, faults: [{at: 0s, crash: [n6, n7, n8, n9]}]}
  - name: n = 5, s = 4, l from 0.1 to 0.2
    set: {network.latency: {uniform: [100ms, 200ms]}, faults: [{at: 0s, crash: [n5]}]}
    published: {split_vote: 16.4%, of: 200000}
    gate: {split_vote: published}
  - name: n = 5, s = 3, l from 0.1 to 0.2
    set: {network.latency: {uniform: [100ms, 200ms]}, faults: [{at: 0s, crash: [n4, n5]}]}
    published: {split_vote: 38.8%, of: 200000}
    gate: {split_vote: published}
