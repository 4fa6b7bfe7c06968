#!/bin/bash
# Usage: admin.sh VERB NODE    sends an administrative request to each node in turn, until one accepts it
#        admin.sh members      succeeds if every node counts all nodes as members

request() {
  { echo "$2 ${3:-n0} 0" >&3 && read -r -t 2 response <&3; } 3<>"/dev/tcp/$1/7000" || response=unreachable
}

read -r -a nodes <<<"${NODES//,/ }"
status=0 counts=''
for node in "${nodes[@]}"; do
  request "$node" "$@" 2>/dev/null
  if [ "$1" != members ]; then
    [ "$response" != ok ] || exit 0
    status=1
  elif [ "$response" != "ok ${#nodes[@]}" ]; then
    status=1 counts+=" $node counts ${response#ok } members."
  fi
done
[ $status = 0 ] || echo "$* failed.$counts" >&2
exit $status
