faultline: 1
name: etcd-cluster-api-13221-naive
description: The loop never removes the learner that did not start, and no other spare can join.
extends: cluster-api-13221.yaml
cluster.server.healing.playbook: {member_down: [replace]}
cluster.server.healing.disable_safeguards: [healthy_target]
expected_verdict: {violation: redundancy}
