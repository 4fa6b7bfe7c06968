name: newest-valkey
extends: ../unseen/redis-cluster-invariants.yaml
description: Valkey in cluster mode, with failovers and resharding.
requires: {conda: {/opt/valkey: [valkey-server]}}
cluster.server.command: >-
  exec valkey-server --protected-mode no --cluster-enabled yes --cluster-node-timeout $NODE_TIMEOUT_MS
  --repl-diskless-sync-delay 0 --repl-backlog-size $BACKLOG --appendonly yes --appendfsync always --enable-debug-command yes
cluster.server.environment.PATH: /opt/valkey/bin:/usr/bin:/bin
