#!/usr/bin/env bash
# Fuzzes correct programs for about SECONDS on one core, and fails on any finding, or if few runs are conclusive.
# Usage: false_positives.sh PROGRAM SECONDS DIRECTORY
# Running the command again resumes the hunts. For different runs, set SEED and use a new directory.
set -euo pipefail
program=$1 seconds=$2 out=$3 status=0
root=$(dirname "$0")/../..
servers=$root/scenarios/servers hunts=$root/Benchmarks/scoreboards/hunts
sh "$servers/crashes/build.sh"

# hunt NAME SHARE SCENARIO OPTION...: SHARE is in thousandths of the total time.
hunt() {
  local code=0
  mkdir -p "$out/$1"
  "$program" hunt "${@:3}" --for "$((seconds * $2))ms" --seed "${SEED-1}" --jobs 1 --shrink 10s --out "$out/$1" >"$out/$1.txt" 2>&1 || code=$?
  echo "$1: exit code $code, $(grep -sE '^[a-z0-9-]+, [0-9,]+.runs?' "$out/$1.txt")"
  [ $code = 0 ] || [ $code = 2 ] || { cat "$out/$1.txt" && status=1; }
}

variable=cluster.server.environment
hunt raft 100 "$root/Tests/Fixtures/Mutants/hunt.yaml"
# Many short hunts with different settings expose more false positives than a few long ones.
for path in "$root"/{scenarios,Tests/Fixtures/Scenarios}/{raft,crdt,mesh,identity}/*.yaml "$root"/{scenarios/gossip,Tests/Fixtures/Regressions}/*.yaml \
  "$root"/Tests/Fixtures/Scenarios/{hunt,hunt-mesh,hunt-identity,field}/*.yaml; do
  name=$(basename "$(dirname "$path")")/$(basename "$path" .yaml)
  # These are known to be unsafe during a long partition: age-based tombstone collection, and a single coordinator.
  if [ "$name" = crdt/collection-by-age ] || grep -q 'coordinators: \[n1\]' "$path"; then continue; fi
  hunt "${name/\//-}" 2 "$path"
done
for number in {1..100}; do
  path=$out/random-$number.yaml
  python3 "$root/Benchmarks/soak/random_scenario.py" "${SEED-1}-$number" >"$path"
  hunt "random-$number" 3 "$path"
done
hunt sqlite 40 "$hunts/sqlite.yaml" --set "$variable.PRAGMAS=pragma synchronous = extra" --set "sweep={seeds: 1..1}"
for defect in $("$servers/crashes/bin/store" | cut -d ' ' -f 1); do
  hunt "$defect" 15 "$servers/crashes/general.yaml" --set "$variable.DEFECT=$defect" --set "$variable.TWIN=twin"
done
for defect in file recovery line function; do
  hunt "$defect" 10 "$hunts/windows.yaml" --set "$variable.DEFECT=$defect" --set "$variable.TWIN=twin"
done
python3 - "$out"/*/ <<'PY'
import collections, json, sys
runs = collections.Counter()
for directory in sys.argv[1:]:
    runs.update(json.load(open(f"{directory}/report.json"))["scenarios"][0]["runs"])
print(runs.total(), "runs:", dict(runs))
sys.exit(runs["pass"] <= 0.9 * runs.total())
PY
exit $status
