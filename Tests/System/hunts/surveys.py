"""Runs the survey of a hunt, whose rows do not depend on a seed, until it has shown certain bugs."""

import os
import pathlib
import re
import signal
import subprocess
import tempfile
import time
from typing import NamedTuple

import mutants
import scoreboard
import services
from scoreboard import Bug
from support import ROOT

POLL_SECONDS = 0.1
VIOLATION_CODE, CRASH_CODE = 1, 70
VERDICT_CODES = [0, VIOLATION_CODE, 2]
INTERRUPTED_CODES = [130, -signal.SIGINT]


class Survey(NamedTuple):
    scenario: pathlib.Path
    settings: list
    bugs: list
    # The mutant that is selected in the executable of `Benchmarks/mutants.py build`.
    mutant: str = ""


def of_systems(board, names):
    """Returns the surveys that have these bugs of a scoreboard."""
    surveys = [
        Survey(scoreboard.INPUTS / f"{system.hunt[0]}.yaml", list(system.hunt[1:]), bugs)
        for system in scoreboard.BOARDS[board]()
        if (bugs := [bug for bug in system.bugs if bug.name in names])
    ]
    assert sum(len(survey.bugs) for survey in surveys) == len(names)
    return surveys


def of_services(names):
    bugs = {bug.name: bug for group in services.SETS.values() for bug in group}
    return [Survey(bugs[name].scenario, [], [Bug(name, "", bugs[name].symptom)]) for name in names]


def of_mutants(scenario, names):
    assert set(names) <= {mutant.id for mutant in mutants.ALL}
    # Any failure counts, because the unmodified program has none.
    return [Survey(ROOT / scenario, [], [Bug(name, "", ".")], name) for name in names]


def shows(bug, point, verdict, _cpu_ns, sentence, record):
    if verdict != "violation" or point not in bug.points:
        return False
    return re.search(bug.failure, scoreboard.failure_text(sentence, record))


def missed_bugs(program, survey):
    """Returns the names of the bugs that no row shows."""
    # PATH would silently fall back to Debian's version of a server.
    for directory in re.findall(r"/opt/[^/]+", " ".join(survey.settings)):
        assert os.path.isdir(directory), f"{directory} is missing; install it with scripts/scenarios.py"
    missed, runs = survey.bugs, 0
    with tempfile.TemporaryDirectory() as out, tempfile.TemporaryFile("w+") as log:
        command = [program, "hunt", survey.scenario, *(f"--set={each}" for each in survey.settings)]
        command += ["--stages=survey", "--for=1h", "--jobs=1", "--no-report", f"--out={out}"]
        environment = os.environ | {"MUTANT": survey.mutant}
        with subprocess.Popen(command, env=environment, stdout=log, stderr=log) as process:
            has_exited = False
            while missed and not has_exited:
                time.sleep(POLL_SECONDS)
                has_exited = process.poll() is not None
                for run in scoreboard.stored_runs(f"{out}/results.sqlite", runs):
                    runs += 1
                    missed = [bug for bug in missed if not shows(bug, *run)]
            process.send_signal(signal.SIGINT)
        # A survey that broke off has not shown that a bug is absent. Only a mutant may trap.
        expected = VERDICT_CODES if missed else [VIOLATION_CODE, *INTERRUPTED_CODES]
        has_trapped = survey.mutant and process.returncode == CRASH_CODE
        log.seek(0)
        assert runs, log.read()
        assert has_trapped or process.returncode in expected, f"exited with {process.returncode}:\n{log.read()}"
    return [bug.name for bug in missed]
