#!/usr/bin/env python3
"""Runs each scenario of the golden set with its own seed, and writes the digests to Tests/Fixtures/Scenarios/golden.json."""

import json
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[1]
GOLDEN = ROOT / "Tests/Fixtures/Scenarios/golden.json"
# `DeterminismTests` checks that the file has the same scenarios as `Repository.paths`.
DIRECTORIES = [
    *(f"scenarios/{name}" for name in "raft gossip crdt mesh identity healing".split()),
    *(
        f"Tests/Fixtures/Scenarios/{name}"
        for name in "raft crdt mesh identity field hunt hunt-mesh hunt-identity".split()
    ),
    "Tests/Fixtures/Regressions",
]

if __name__ == "__main__":
    command = ["./faultline", "run", *DIRECTORIES, "--format=json", "--quiet", "--artifacts=none"]
    runs = map(json.loads, subprocess.check_output(command, cwd=ROOT, text=True).splitlines())
    digests = {run["scenario"]: run["digest"] for run in runs}
    # Existing names keep their order, because any change to the file needs a new version.
    kept = {name: digests[name] for name in json.loads(GOLDEN.read_text()) if name in digests}
    GOLDEN.write_text(json.dumps(kept | digests, indent=2) + "\n")
