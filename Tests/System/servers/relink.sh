#!/usr/bin/env bash
# Links a copy of the executable BUILT, with the tracer recompiled from the C files in SOURCES. This takes
# seconds, because no Swift is compiled.
# Usage: relink.sh BUILT SOURCES PROGRAM [CLANG_FLAG...]
set -euo pipefail
built=$1 sources=$2 program=$3 flags=("${@:4}")
objects=$(mktemp -d)
trap 'rm -rf "$objects"' EXIT
(cd "$objects" && find "$sources" -name '*.c' -print0 | xargs -0 -P "$(nproc)" -n 8 clang -c -O2 -g -fPIC -Wall -Werror "${flags[@]}")
"$(dirname "$0")/../../../scripts/lib/link-inputs" "$built" | grep -v '/CFaultlineTracer\.' >"$objects/list"
ls "$objects"/*.o >>"$objects/list"
# The AddressSanitizer runtime includes the UBSan runtime.
[[ ${flags[*]} == *-fsanitize=* ]] && sanitizers=(-sanitize=address) || sanitizers=()
swiftc -o "$program" "@$objects/list" "${sanitizers[@]}" -use-ld=lld -Xlinker --strip-debug -lz -lsqlite3
