#!/bin/sh
# The commands with which commit f4ee7de7 wrote this data. Do not run them again.
faultline run inputs/mesh.yaml --no-report --gzip --no-trace --no-metrics --jobs 1 --quiet --out runs
faultline sweep inputs/sizes.yaml --jobs 1 --quiet --out sweeps/sizes
faultline export sweeps/sizes --csv expected
rm expected/costs.csv
faultline hunt inputs/stale.yaml --runs 60 --fail-fast --jobs 1 --quiet --out hunts/stale --shrink 10s

# To save space. Faultline writes these files again from the store.
rm -r hunts/*/finding-*/ hunts/*/report.html
