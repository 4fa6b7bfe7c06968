reference_experiment: 1
name: lifeguard
title: False positives of Lifeguard
source: "A. Dadgar, J. Phillips and J. Currey, Lifeguard: Local Health Awareness for More Accurate Failure Detection, arXiv 1707.00788, the interval experiment"
notes: |-
  The experiment counts how often a member declares a healthy member dead. The paper sums over a grid
  of anomalies, and this scenario is one point of that grid. The simulation has no buddy system.

  With local health aware suspicion, an unconfirmed suspicion outlasts this point's anomalies, so hardly any
  false positives remain. The gates of those two cases therefore have no lower bound.
scenario: ../../../scenarios/papers/lifeguard.yaml
runs: 10
total: false_deaths_of_healthy
cases:
  - name: SWIM
  - name: local health aware probe
    set: {cluster.mesh.local_health: 8}
    published: {share: 67.72%}
    gate: {factor: 2}
  - name: local health aware suspicion
    set: {cluster.mesh.max_suspicion_factor: 6}
    published: {share: 3%}
    gate: {max_share: 3%}
  - name: Lifeguard
    set: {cluster.mesh.local_health: 8, cluster.mesh.max_suspicion_factor: 6}
    published: {share: 1.53%}
    gate: {max_share: 1.53%}
