reference_experiment: 1
name: lifeguard
title: False positives of Lifeguard
source: "A. Dadgar, J. Phillips and J. Currey, Lifeguard: Local Health Awareness for More Accurate Failure Detection, arXiv 1707.00788, the interval experiment"
notes: |-
  The experiment counts how often a member declares a healthy member dead. The paper sums over a grid
  of anomalies, and this scenario is one point of that grid. SWIM's suspicion timeout is 10.5 s in the
  paper and 8 s here. The simulation has no buddy system, and gossips only through probes.

  The four cases rank in the published order, but the simulation overstates each improvement, and the
  combined improvement by a factor of about 30. The gates check only the order of magnitude.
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
