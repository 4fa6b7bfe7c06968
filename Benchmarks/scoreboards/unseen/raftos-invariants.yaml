name: raftos-invariants
extends: raftos.yaml
description: raftos with invariants over the values that its driver prints, and varied settings.
expect: [safety, linearizable, consensus, monotonic: {value: matched}]
hunt.vary:
  cluster.server.environment.HEARTBEAT_MS: 50..120
