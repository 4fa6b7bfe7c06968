#!/usr/bin/env bash
# check_servers.sh PROGRAM RUNS [FOLDER]: runs each scenario in scenarios/servers, or in this folder below it, RUNS times. All runs
# of a scenario must have one digest and the expected verdict. Every second run has disturbed surroundings.
set -euo pipefail
runs=$2 part=${3:-.}
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT
chmod 755 "$out"
cp "$1" "$out/faultline"
cd "$(dirname "$0")/../../scenarios/servers"
go build -trimpath -o kv/kv kv/main.go
options=(run "$part" --format json --quiet --artifacts none --no-diagnosis)

# Another folder with newer files, less free space, an evicted page cache, other variables and limits, and another user.
disturbed() {
  local folder="$out/another folder $1" user=()
  cp -r . "$folder"
  chmod -R a+rX "$folder"
  fallocate -l "$(($1 * 64))M" "$out/filling"
  python3 - <<'PY'
import glob, os
for pattern in "bin/*", "sbin/*", "lib/x86_64-linux-gnu/*", "lib/postgresql/*/bin/*":
    for path in glob.glob("/usr/" + pattern):
        if os.path.isfile(path) and os.access(path, os.R_OK):
            with open(path) as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
PY
  [ "$(id -u)" != 0 ] || user=(setpriv --reuid 65534 --regid 65534 --clear-groups)
  (
    cd "$folder"
    umask 077
    ulimit -S -n 512 -s 16384
    nice ${user[@]+"${user[@]}"} env -i TZ=Asia/Tokyo TMPDIR=/nowhere "RUN=$1" "$out/faultline" "${options[@]}"
  )
}

for run in $(seq "$runs"); do
  if [ $((run % 2)) = 0 ]; then disturbed "$run"; else "$out/faultline" "${options[@]}"; fi >>"$out/runs.jsonl" || [ $? -le 2 ]
done

python3 - "$out/runs.jsonl" "$runs" <<'PY'
import collections, json, sys
# The expectations that these scenarios are meant to miss.
failing = {"redis-sentinel": ["linearizable"], "kv-power": ["linearizable"], "nats-power": ["linearizable"]}
scenarios = collections.defaultdict(list)
for run in map(json.loads, open(sys.argv[1])):
    scenarios[run["scenario"]].append(run)
wrong = 0
for name, runs in scenarios.items():
    digests = collections.Counter(run["digest"] for run in runs)
    missed = [each["name"] for each in runs[0]["expectations"] if each["verdict"] == "violated"]
    is_right = (
        list(digests.values()) == [int(sys.argv[2])]
        and missed == failing.get(name, [])
        and runs[0]["verdict"] == ("violation" if missed else "pass")
    )
    wrong += not is_right
    print(f"{name:20} {runs[0]['verdict']:10}", *(f"{count} × {digest}" for digest, count in digests.items()), "" if is_right else "WRONG")
sys.exit(1 if wrong or not scenarios else 0)
PY
