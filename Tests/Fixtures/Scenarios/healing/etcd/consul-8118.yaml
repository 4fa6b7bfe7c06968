faultline: 1
name: etcd-consul-8118
description: Two members reboot one after the other. The loop waits for both.
# After https://github.com/hashicorp/consul/issues/8118.
extends: ../../../../../scenarios/healing/etcd/replace-a-member.yaml
faults:
  - {at: 2s, for: 5s, crash: n1}
  - {at: 14s, for: 12s, crash: n2}
