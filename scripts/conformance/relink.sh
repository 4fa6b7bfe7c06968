#!/usr/bin/env bash
# relink.sh SOURCES PROGRAM [FLAG...]: makes a copy of the release build whose host is compiled from the C files in SOURCES, with these
# flags. That takes seconds, because no Swift is compiled.
set -euo pipefail
sources=$1 program=$2 flags=("${@:3}")
build=${BUILD:-$(dirname "$0")/../../.build}/release
objects=$(mktemp -d)
trap 'rm -rf "$objects"' EXIT
(cd "$objects" && find "$sources" -name '*.c' -print0 | xargs -0 -P "$(nproc)" -n 8 clang -c -O2 -g -fPIC -Wall -Werror "${flags[@]}")
{ grep -v CFaultlineVirtualTime.build "$build/faultline.product/Objects.LinkFileList"; ls "$objects"/*.o; } >"$objects/list"
# The library of AddressSanitizer has that of UBSan in it.
[[ ${flags[*]} == *-fsanitize=* ]] && sanitizers=-sanitize=address || sanitizers=''
swiftc -o "$program" "@$objects/list" $sanitizers -use-ld=lld -Xlinker --defsym -Xlinker main=FaultlineMain_main -Xlinker --strip-debug -lz -lsqlite3
