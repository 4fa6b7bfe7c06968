#!/bin/sh
# The commands with which commit 222dde59 wrote this data. Do not run them again.
mkdir -p inputs hunts/stale
cp ../0.3.0/inputs/stale.yaml inputs
cp ../0.3.0/hunts/stale/results.sqlite hunts/stale
faultline hunt inputs/stale.yaml --runs 3 --jobs 1 --quiet --no-report --out hunts/stale
