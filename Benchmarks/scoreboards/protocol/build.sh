#!/bin/sh
# Builds the server, its client and the admin tool into bin/.
set -e
cd "$(dirname "$0")"
mkdir -p bin

# build NAME SOURCE...
build() {
  name=$1
  shift
  # An inlined function cannot be a trigger.
  cc -O1 -fno-inline -Wall -Wextra -Werror -static -o "bin/$name.$$" "$@"
  # A hunt that is under way must not start a half-written program.
  mv "bin/$name.$$" "bin/$name"
}

build raft main.c settings.c log.c storage.c state.c election.c follower.c leader.c requests.c
build client client.c call.c
build admin admin.c call.c
