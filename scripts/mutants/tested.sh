#!/usr/bin/env bash
# Checks that unit tests catch the mutants in Tests/Mutants/tested. Usage: tested.sh [ID...]
# The tests named by a patch's `oracle` field must pass without the patch and fail with it. Patches are applied to a
# copy of the package in .build/tested.
set -euo pipefail
cd "$(dirname "$0")/../.."
patches=$PWD/Tests/Mutants/tested
if [ $# = 0 ]; then
  mapfile -t ids < <(basename -s .patch "$patches"/*.patch)
  set -- "${ids[@]}"
fi
mkdir -p .build/tested
rsync --recursive --links --checksum --delete Package.swift Sources Tests docs scenarios scripts faultline .build/tested
cd .build/tested

field() { sed -n "s/^$1: //p" "$patches/$2.patch"; }
build() { ./faultline test --all --build-only >build.log 2>&1 || { tail -n 30 build.log; exit 70; }; }
run() { timeout 900 ./faultline test --all --filter "$1" >test.log 2>&1; }

build
for oracle in $(for id in "$@"; do field oracle "$id"; done | sort -u); do
  if ! run "$oracle"; then
    cat test.log
    echo "$oracle does not pass on the unmodified sources"
    exit 1
  fi
done

missed=0
for id in "$@"; do
  patch --quiet --strip 1 <"$patches/$id.patch"
  build
  if run "$(field oracle "$id")"; then verdict=MISSED missed=1; else verdict=caught; fi
  echo "$id $verdict: $(field sentence "$id")"
  patch --quiet --strip 1 --reverse <"$patches/$id.patch"
done
exit "$missed"
