yardstick: 1
name: lifeguard
title: False positives of Lifeguard
source: "A. Dadgar, J. Phillips and J. Currey, Lifeguard: Local Health Awareness for More Accurate Failure Detection, arXiv 1707.00788, the interval experiment"
notes: >-
  Counted is how often a member declares a healthy one dead. The paper sums over a grid of anomalies, of which this is one
  point. Its SWIM suspects for 10.5 s, and the one here for 8 s.
  The simulation has no buddy system, and no gossip apart from probes. The four cases come out in the published order, but
  the simulation overstates each improvement, and that of both together about thirty times. The gates ask only for the order of magnitude.
scenario: ../scenarios/papers/lifeguard.yaml
runs: 10
total: false_deaths_of_healthy
cases:
  - name: SWIM
  - name: local health aware probe
    set: {cluster.mesh.local_health: 8}
    published: {share: 67.72%}
    gate: {factor: 10}
  - name: local health aware suspicion
    set: {cluster.mesh.suspicion: 5, cluster.mesh.suspicion_formula: memberlist}
    published: {share: 3%}
    gate: {factor: 10}
  - name: Lifeguard
    set: {cluster.mesh.local_health: 8, cluster.mesh.suspicion: 5, cluster.mesh.suspicion_formula: memberlist}
    published: {share: 1.53%}
    holds: reported
