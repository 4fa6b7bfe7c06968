name: pysyncobj-invariants
extends: pysyncobj.yaml
description: PySyncObj with invariants over the values that its driver prints, and varied settings.
expect:
  - safety
  - linearizable
  - eventually: {command: bash /scenario/admin.sh members, within: 30s}
  - consensus
  - monotonic: {value: matched}
hunt.vary:
  cluster.server.environment.SNAPSHOT_EVERY: 10..200
  cluster.server.environment.BATCH: [0, 1]
  cluster.server.environment.BATCH_BYTES: [100, 256, 65536]
