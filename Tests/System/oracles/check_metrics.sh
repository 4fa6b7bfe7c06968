#!/bin/sh
# Checks that Prometheus can import the metrics.om of each run. Usage: check_metrics.sh DIR...
# Exit codes: 0 accepted, 1 rejected, 2 no arguments, 69 promtool is not installed.
set -u

if [ $# -eq 0 ]; then
  echo "usage: $0 DIR..." >&2
  exit 2
fi
if ! command -v promtool >/dev/null 2>&1; then
  echo "check_metrics needs promtool (Debian package prometheus)" >&2
  exit 69
fi

scratch=$(mktemp -d) || exit 1
trap 'rm -rf "$scratch"' EXIT INT TERM
failed=0
number=0
for directory in "$@"; do
  file=$directory/metrics.om
  number=$((number + 1))
  if ! [ -f "$file" ]; then
    echo "error: $file is missing"
    failed=1
    continue
  fi
  # promtool 2.42 accepts data after the EOF marker.
  if [ "$(tail -n 1 "$file")" != "# EOF" ]; then
    echo "error: $file does not end with # EOF"
    failed=1
    continue
  fi
  if promtool tsdb create-blocks-from openmetrics "$file" "$scratch/$number" >"$scratch/out" 2>&1; then
    echo "ok: $file: $(grep -vc '^#' "$file") samples"
  else
    echo "error: $file was rejected:"
    sed 's/^/  /' "$scratch/out"
    failed=1
  fi
done
exit $failed
