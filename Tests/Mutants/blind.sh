#!/usr/bin/env bash
# blind.sh RUNS PROGRAM...: hunts with hunt.yaml in each of these builds, and prints the run in which it first fails.
set -euo pipefail
out=$(mktemp -d)
trap 'rm -r "$out"' EXIT
for program in "${@:2}"; do
  code=0
  rm -rf "$out/hunt"
  "$program" hunt "$(dirname "$0")/hunt.yaml" --runs "$1" --jobs 1 --fail-fast --no-report --out "$out/hunt" >"$out/text" 2>&1 || code=$?
  trials=$out/hunt/trials-1-of-1.jsonl
  if row=$(grep -s -n -m 1 '"verdict":"violation"' "$trials"); then
    echo "$program: run ${row%%:*}"
  elif [ $code = 0 ]; then
    echo "$program: not found in $1 runs"
  else
    echo "$program: exit code $code after $(grep -s -c . "$trials" || true) runs: $(tail -n 1 "$out/text")"
  fi
done
