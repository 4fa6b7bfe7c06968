"""Runs the executable under test. The variable FAULTLINE names it; the default is the launcher."""

import json
import os
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
LAUNCHER = str(ROOT / "faultline")
FAULTLINE = os.environ.get("FAULTLINE", LAUNCHER)
LIVE = [os.environ["FAULTLINE_LIVE"]] if "FAULTLINE_LIVE" in os.environ else [LAUNCHER, "live"]
# Runs a command as a user without privileges.
AS_NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]


def call(*command, timeout=3600, **options):
    """Runs any command, by default in the root of the repository. `stdout` has its errors too."""
    options = {"cwd": ROOT, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "errors": "replace"} | options
    return subprocess.run(list(map(str, command)), text=True, timeout=timeout, **options)


def succeed(*command, **options):
    done = call(*command, **options)
    assert done.returncode == 0, done.stdout
    return done.stdout


def faultline(*arguments, env=None, input=None, program=FAULTLINE):
    command = [program, *map(str, arguments)]
    return subprocess.run(
        command, cwd=ROOT, env=os.environ | (env or {}), input=input, capture_output=True, text=True, timeout=3600
    )


def run(out, scenario, *settings, env=None):
    """Runs a scenario and returns its output directory, regardless of the verdict."""
    options = [word for setting in settings for word in ("--set", setting)]
    done = faultline(
        "run",
        f"{scenario}.yaml",
        "--out",
        out,
        "--no-report",
        "--no-gzip",
        "--format",
        "json",
        *options,
        env=env,
    )
    assert done.returncode in (0, 1, 2), done.stderr
    return pathlib.Path(json.loads(done.stdout)["artifacts"])


def lines(path):
    return [json.loads(line) for line in path.read_text().splitlines()]


def spans(directory):
    return [
        span
        for line in lines(directory / "trace.otlp.jsonl")
        for span in line["resourceSpans"][0]["scopeSpans"][0]["spans"]
    ]


def summaries(*arguments, command=(FAULTLINE,), **options):
    """Runs scenarios without writing files, and returns the summary of each run."""
    done = call(*command, "run", *arguments, "--format=json", "--quiet", "--artifacts=none", stderr=None, **options)
    assert done.returncode in (0, 1, 2), done.stdout
    return [json.loads(line) for line in done.stdout.splitlines()]
