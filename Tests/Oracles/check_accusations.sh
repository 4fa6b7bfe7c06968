#!/usr/bin/env bash
# check_accusations.sh PROGRAM SECONDS FOLDER: hunts in correct programs for about this time on one core, and fails if there is a finding.
# The same command goes on where the last one has ended. With another SEED and another folder, it makes other runs.
set -euo pipefail
program=$1 seconds=$2 out=$3 status=0
root=$(dirname "$0")/../..
servers=$root/scenarios/servers
sh "$servers/crashes/build.sh"

# hunt NAME PERCENT SCENARIO OPTION...
hunt() {
  local code=0
  mkdir -p "$out/$1"
  "$program" hunt "${@:3}" --for "$((seconds * $2 * 10))ms" --seed "${SEED-1}" --jobs 1 --shrink 10s --out "$out/$1" >"$out/$1.txt" 2>&1 || code=$?
  echo "$1: exit code $code,$(grep -oh '"verdict":"[a-z_]*' "$out/$1"/trials-* | cut -d '"' -f 4 | sort | uniq -c | tr -s ' \n' ' ')"
  [ $code = 0 ] || [ $code = 2 ] || { cat "$out/$1.txt" && status=1; }
}

variable=cluster.server.environment
hunt raft 30 "$root/Tests/Mutants/hunt.yaml"
hunt gossip 5 "$root/scenarios/gossip/spread.yaml"
hunt crdt 8 "$root/scenarios/crdt/all-types.yaml"
hunt mesh 7 "$root/scenarios/mesh/crash.yaml"
hunt sqlite 13 "$servers/hunts/sqlite.yaml" --set "$variable.PRAGMAS=pragma synchronous = extra" --set "sweep={seeds: 1..1}"
for defect in $("$servers/crashes/bin/store" | cut -d ' ' -f 1); do
  hunt "$defect" 3 "$servers/crashes/general.yaml" --set "$variable.DEFECT=$defect" --set "$variable.TWIN=twin"
done
for defect in file recovery line function; do
  hunt "$defect" 1 "$servers/hunts/windows.yaml" --set "$variable.DEFECT=$defect" --set "$variable.TWIN=twin"
done
exit $status
