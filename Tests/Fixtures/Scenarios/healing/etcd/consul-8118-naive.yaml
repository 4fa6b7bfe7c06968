faultline: 1
name: etcd-consul-8118-naive
description: The loop removes the first member while it reboots, so the second reboot costs the quorum.
extends: consul-8118.yaml
cluster.server.healing.thresholds: {silence: 1s}
cluster.server.healing.remediations: [remove]
cluster.server.healing.disable_safeguards: [minimum_size, rolling_restart]
expected_verdict: {violation: available}
