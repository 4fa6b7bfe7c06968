#!/bin/sh
# Builds the store on Debian's hashicorp/raft, its client and its admin tool into ../bin.
set -e
cd "$(dirname "$0")"
sh ../build.sh
cc -O1 -Wall -Wextra -Werror -static -o ../bin/request request.c
GO111MODULE=off GOPATH=/usr/share/gocode go build -trimpath -o ../bin/store store.go
