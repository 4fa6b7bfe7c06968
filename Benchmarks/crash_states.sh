#!/usr/bin/env bash
# Crashes storage engines at every crash point, for the table in results/detection.md.
# Usage: Benchmarks/crash_states.sh FAULTLINE
set -euo pipefail
faultline=$1 out=$(mktemp -d) variable=cluster.server.environment
trap 'rm -rf "$out"' EXIT

# crash ENGINE OPTION...
crash() {
  "$faultline" crashes "$(dirname "$0")/../scenarios/servers/crashes/$1.yaml" --set "disks.filesystem=$rules" \
    --states 1 --out "$(mktemp -d -p "$out")" "${@:2}"
}

for rules in posix ext4; do
  crash sqlite
  crash sqlite --set "$variable.PRAGMAS=pragma journal_mode = wal; pragma synchronous = full; pragma wal_autocheckpoint = 10"
  crash lmdb
  crash lmdb --set "$variable.WRITEMAP=yes"
  crash postgres --from 250ms
done
