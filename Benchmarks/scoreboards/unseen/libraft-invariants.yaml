name: libraft-invariants
extends: libraft.yaml
description: libraft with invariants over the values that its driver prints, and varied settings.
expect: [safety, linearizable, consensus]
hunt.vary:
  cluster.server.environment.SNAPSHOT_EVERY: 4..200
  cluster.server.environment.TRAILING: 2..200
  cluster.server.environment.PRE_VOTE: [0, 1]
  cluster.server.environment.ELECTION_MS: 200..500
