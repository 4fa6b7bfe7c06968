faultline: 1
name: remove-dead-servers
description: A loop that removes a silent server, and does not add it again. A hunt shows how that does harm.
extends: like-etcd.yaml
duration: 40s
cluster.raft.healing:
  thresholds: {silence: 3s}
  remediations: [remove]
  disable_safeguards: [minimum_size]
