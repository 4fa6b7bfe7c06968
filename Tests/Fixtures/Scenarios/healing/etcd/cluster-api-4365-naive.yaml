faultline: 1
name: etcd-cluster-api-4365-naive
description: The restarted manager sees no unhealthy member, and leaves the cluster with two voters.
extends: cluster-api-4365.yaml
cluster.server.healing.thresholds.missing_voters: off
expected_verdict: {violation: redundancy}
