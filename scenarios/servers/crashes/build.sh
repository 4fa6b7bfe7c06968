#!/bin/sh
# Builds the store and its client into bin/.
set -e
cd "$(dirname "$0")"
mkdir -p bin
cc -O1 -Wall -Wextra -Wno-missing-field-initializers -Werror -static -pthread -o bin/store.$$ store.c files.c pages.c logs.c
cc -O1 -Wall -Wextra -Wno-missing-field-initializers -Werror -static -o bin/client.$$ client.c
# A hunt that is under way must not start a half-written program.
mv bin/store.$$ bin/store
mv bin/client.$$ bin/client
