reference_experiment: 1
name: wide-area-elections
title: AvailSim's elections over a wide area
source: "D. Ongaro, Consensus: Bridging Theory and Practice, Stanford University, 2014, chapter 9"
notes: |-
  The published values were read from charts, with an error of a few milliseconds. Up to two of the
  five servers are down. The logs are either equal or have different lengths in random order. The
  election time runs from the start of the run to the election of a leader that lasts more than 16
  heartbeats.
scenario: ../../../scenarios/papers/wide-area-election.yaml
elections: 10000
gate: {ks: 3%, mean: 2%}
cases:
  - name: equal logs, none down
    set: {cluster.raft.initial_state.log: 1}
    published:
      mean: 430000us
      quantiles: {10%: 375ms, 50%: 410ms, 75%: 446ms, 90%: 489ms, 95%: 526ms, 99%: 833ms, 99.9%: 985ms}
  - name: equal logs, one down
    set: {cluster.raft.initial_state.log: 1, faults: [{at: 0s, crash: [n5]}]}
    published:
      mean: 468700us
      quantiles: {10%: 380ms, 50%: 423ms, 75%: 474ms, 90%: 562ms, 95%: 814ms, 99%: 1005ms, 99.9%: 1385ms}
  - name: equal logs, two down
    set: {cluster.raft.initial_state.log: 1, faults: [{at: 0s, crash: [n4, n5]}]}
    published:
      mean: 631600us
      quantiles: {10%: 387ms, 50%: 469ms, 75%: 798ms, 90%: 1074ms, 95%: 1336ms, 99%: 1929ms, 99.9%: 2853ms}
  - name: different logs, none down
    published:
      mean: 492600us
      quantiles: {10%: 386ms, 50%: 471ms, 75%: 539ms, 90%: 614ms, 95%: 654ms, 99%: 943ms, 99.9%: 1158ms}
  - name: different logs, one down
    set: {faults: [{at: 0s, crash: [n5]}]}
    published:
      mean: 550500us
      quantiles: {10%: 392ms, 50%: 502ms, 75%: 599ms, 90%: 782ms, 95%: 963ms, 99%: 1315ms, 99.9%: 1688ms}
  - name: different logs, two down
    set: {faults: [{at: 0s, crash: [n4, n5]}]}
    published:
      mean: 714700us
      quantiles: {10%: 416ms, 50%: 598ms, 75%: 871ms, 90%: 1147ms, 95%: 1459ms, 99%: 2011ms, 99.9%: 2849ms}
