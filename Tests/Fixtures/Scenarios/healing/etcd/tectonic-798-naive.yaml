faultline: 1
name: etcd-tectonic-798-naive
description: The loop evicts members that only it cannot reach, and too few voters remain.
extends: tectonic-798.yaml
cluster.server.healing.custom_remediations:
  evict:
    - http: POST http://n1:2379/v3/cluster/member/remove {"ID":"${node.id}"}
cluster.server.healing.remediations: [evict]
cluster.server.healing.playbook: {member_down: [evict]}
cluster.server.healing.disable_safeguards: [quorum, common_cause]
expected_verdict: {violation: redundancy}
