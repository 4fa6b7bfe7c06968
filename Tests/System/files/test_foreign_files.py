"""Plants the user's files at the paths that each writing command uses, and finds them unchanged afterward.

FAULTLINE_TESTS=all tries every path, instead of a seeded sample.
"""

import os
import random
import shutil

import pytest
from projects import Project

pytestmark = pytest.mark.gate
SAMPLE = 2
QUICK = "--jobs 1 --quiet"
FAILED_RUN = f"run stale.yaml --no-report {QUICK} --out given"
SWEEP = f"sweep tiny.yaml --seeds 1..2 {QUICK} --out given"
HUNT = f"hunt stale.yaml --runs 1 --stages survey --shrink 1ms {QUICK}"
# The commands that write, each after the command that makes its input.
COMMANDS = {
    "run": (None, f"run tiny.yaml {QUICK} --out out --junit junit.xml"),
    "run-server": (None, f"run server.yaml --no-report {QUICK} --out out"),
    "sweep": (None, f"sweep stale.yaml {QUICK} --out . --csv table.csv --junit junit.xml"),
    "sweep-fresh": (None, f"sweep stale.yaml {QUICK} --fresh --out out"),
    "hunt": (None, f"hunt stale.yaml --runs 8 --shrink 1ms {QUICK} --out out"),
    "hunt-fresh": (None, f"{HUNT} --fresh --out out"),
    "merge": (f"{HUNT} --out given", "merge given --quiet --out out"),
    "results": (SWEEP, "results given --quiet --csv table.csv --junit junit.xml"),
    "report": (FAILED_RUN, "report given/stale/60-???????? --quiet"),
    "report-svg": (FAILED_RUN, "report given/stale/60-???????? --quiet --svg lanes --out lanes.svg"),
    "report-sweep": (SWEEP, "report given --quiet"),
    "check": (FAILED_RUN, "check given/stale/60-????????/history.jsonl --report check.html"),
    "shrink": (None, f"shrink stale.yaml --for 1ms {QUICK}"),
    "compare": (SWEEP, "compare given given --quiet --report comparison.html"),
    "baseline": (
        None,
        f"compare tiny.yaml --baseline duration=2s --seeds 1..2 {QUICK} --out out --report table.md",
    ),
    "csv": (SWEEP, "export given --csv tables"),
    "series": (FAILED_RUN, "export given/stale/60-???????? --csv tables"),
    "pcap": (None, "export server.yaml --pcap packets.pcap"),
    "dashboards": (None, "export --dashboards monitoring"),
    "dump": (None, "inspect server.yaml --at 500ms --node n1 --dump dump"),
    "generate": (None, "score --generate --seeds 1..1 --quiet --out score"),
    "init": (None, "init new.yaml -- sleep 100"),
}
# These files do not outlast their command.
TEMPORARY = {"run-server": ["out/server/1-unfinished/output.log"]}
# Users may add to these, and Faultline then edits them in place.
SHARED = ("results.sqlite", "table.md")


@pytest.mark.parametrize("name", COMMANDS)
def test_planted_files_stay(tmp_path, name):
    preparation, command = COMMANDS[name]
    project = Project(tmp_path / "project")
    if preparation:
        project.run(preparation, exits=None)
    shutil.copytree(project.path, tmp_path / "before")
    inputs = project.files()
    usual = project.run(command, exits=None).returncode
    assert usual in (0, 1, 2)
    shutil.copytree(project.path, tmp_path / "after")
    written = sorted(set(project.files()) - set(inputs)) + TEMPORARY.get(name, [])
    assert written
    # A merge never adds to a store.
    project.run(command, exits=65 if name == "merge" else usual)

    draws = random.Random(name)
    trials = [("before", path) for path in written]
    trials += [("after", path) for path in written if not path.endswith(SHARED)]
    if os.environ.get("FAULTLINE_TESTS") != "all":
        trials = draws.sample(trials, min(SAMPLE, len(trials)))
    for state, path in trials:
        shutil.rmtree(project.path)
        shutil.copytree(tmp_path / state, project.path)
        note = f"# The user's note {draws.random()}\n".encode()
        planted = {path: project.files().get(path, b"") + note}
        planted |= {os.path.join(os.path.dirname(other), "notes.txt"): note for other in written}
        for target, content in planted.items():
            project.write(target, content)

        done = project.run(command, exits=None)
        found = project.files()
        assert {target: found.get(target) for target in planted} == planted, (state, path, done.stderr)
        is_one_error = done.returncode == 65 and len(done.stderr.splitlines()) == 1
        assert done.returncode == usual or is_one_error, (state, path, done.stderr)
