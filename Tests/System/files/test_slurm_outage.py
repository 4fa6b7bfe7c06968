"""A busy Slurm controller fails requests, but the jobs go on."""

import os

import pytest
from support import faultline

pytestmark = pytest.mark.gate
TOOLS = {
    "sbatch": """
        for script; do :; done
        case $script in *merge.sh) [ -z "$FAILS" ] || { echo "Socket timed out" >&2; exit 1; } ;; esac
        echo "$script" >>queue
        echo "$(wc -l <queue);far"
    """,
    "squeue": """
        [ "$1" = --clusters=far ] || { echo "Invalid job id specified" >&2; exit 1; }
        mkdir failed 2>/dev/null && { echo "Socket timed out on send/recv operation" >&2; exit 1; }
        mkdir held 2>/dev/null && { printf 'CLUSTER: far\\nREQUEUE_HOLD\\n'; exit; }
        mkdir ran 2>/dev/null || { echo "Invalid job id specified" >&2; exit 1; }
        while read -r script; do (cd "$OLDPWD" && SLURM_ARRAY_TASK_ID=1 sh "$script"); done <queue >log 2>&1
        printf 'CLUSTER: far\\nCOMPLETED\\n'
    """,
    "scancel": 'echo "$*" >>canceled',
}


def sweep(directory, fails=""):
    for name, text in TOOLS.items():
        (directory / name).write_text(f'#!/bin/sh\ncd "{directory}"\n{text}\n')
        (directory / name).chmod(0o755)
    options = ["--seeds=1..2", "--engine=slurm", "--shards=1", "--out", directory / "out", "--no-report"]
    variables = {"PATH": f"{directory}:{os.environ['PATH']}", "FAILS": fails}
    return faultline("sweep", "scenarios/raft/leader-crash.yaml", *options, env=variables)


def test_a_failed_squeue_is_not_the_end_of_a_job(tmp_path):
    done = sweep(tmp_path)
    assert done.returncode == 0, done.stderr
    assert len((tmp_path / "queue").read_text().splitlines()) == 2 and not (tmp_path / "canceled").exists()


def test_a_failed_submission_leaves_no_job_behind(tmp_path):
    assert sweep(tmp_path, fails="yes").returncode == 70
    by_name, by_id = (tmp_path / "canceled").read_text().splitlines()
    assert by_name.startswith("--name=faultline-merge-") and by_id == "--clusters=far 1"
