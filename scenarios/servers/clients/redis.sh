#!/bin/sh
# redis.sh SENTINEL COMMAND...: asks a sentinel for the master, and sends the command there.
master=$(redis-cli -e -h "$1" -p 26379 sentinel get-master-addr-by-name main) || exit
shift
exec redis-cli -e -h "${master%%[!0-9.]*}" "$@"
