#!/bin/sh
# Usage: move.sh SLOT FROM TO. Sends the commands of `redis-cli --cluster reshard`, which needs all nodes to be up.
from=$(redis-cli -h "$2" cluster myid) to=$(redis-cli -h "$3" cluster myid)
redis-cli -h "$3" cluster setslot "$1" importing "$from"
redis-cli -h "$2" cluster setslot "$1" migrating "$to"
redis-cli -h "$2" cluster getkeysinslot "$1" 100 | xargs -r redis-cli -h "$2" migrate "$3" 6379 '' 0 1000 keys
for node in "$3" "$2" n1 n2 n3; do redis-cli -h "$node" cluster setslot "$1" node "$to"; done
