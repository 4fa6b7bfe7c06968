#!/bin/sh
# Moves one slot from a random shard to this node's shard. First repairs what an interrupted move has left behind.
set -e
here=$(hostname):6379
redis-cli --cluster check "$here" >/dev/null || redis-cli --cluster fix "$here" --cluster-yes >/dev/null
nodes=$(redis-cli cluster nodes)
to=$(echo "$nodes" | awk '/myself/ {print $3 ~ /master/ ? $1 : $4}')
from=$(echo "$nodes" | awk -v to="$to" '$3 ~ /master/ && $1 != to && NF > 8 {print $1}' | shuf -n 1)
redis-cli --cluster reshard "$here" --cluster-from "$from" --cluster-to "$to" --cluster-slots 1 --cluster-yes >/dev/null
