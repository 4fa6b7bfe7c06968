name: consul-8118
extends: consul.yaml
description: Autopilot removes a rebooting server, so that the next reboot loses the quorum. MIN_QUORUM=3 prevents this.
expected_verdict: {violation: available}
# With seed 1, the rebooted n2 needs longer than the grace period to rejoin, whatever the setting.
seed: 2
faults:
  - {at: 3s, for: 22s, crash: n1}
  - {at: 30s, for: 25s, crash: n2}
