faultline: 1
name: hunt-five-in-zones
description: Five voters and four spares in three zones, for hunts that include zone outages.
extends: hunt-three.yaml
cluster.nodes: 9
cluster.zones: {east: [n1, n4, n7], west: [n2, n5, n8], north: [n3, n6, n9]}
cluster.raft.voters: [n1, n2, n3, n4, n5]
