name: redis-cluster-invariants
extends: redis-cluster.yaml
description: Redis Cluster with invariants over its current epoch, and varied settings.
cluster.server.values:
  epoch: {command: redis-cli cluster info, match: 'cluster_current_epoch:(\d+)', every: 1s}
expect:
  - safety
  - eventually: {command: python3 -S /scenario/redis_cluster.py check, within: 30s}
  - monotonic: {value: epoch}
  - eventually: {converges: epoch, within: 10s}
hunt.vary:
  cluster.server.environment.NODE_TIMEOUT_MS: 500..2000
  cluster.server.environment.BACKLOG: [16kb, 1mb]
