"""The checks of check.sh, which starts this file in a copy of the data."""

import contextlib
import csv
import fcntl
import glob
import gzip
import json
import os
import re
import shutil
import socket
import sqlite3
import struct
import subprocess
import sys

IS_PRIVATE, PROGRAM, LIVE = sys.argv[1] == "private", sys.argv[2], (sys.argv[3:] or [None])[0]
counts = {"ok": 0, "note": 0, "skip": 0, "FAIL": 0}


class Note(Exception):
    """An outcome that the documentation of 0.3.0 allows for another version or machine."""


class Skip(Exception):
    """A check that cannot run here."""


def run(*arguments, exits=(0,), program=PROGRAM):
    done = subprocess.run([program, *arguments], capture_output=True, text=True, timeout=600, check=False)
    assert done.returncode in exits, f"{' '.join(arguments)}: exit {done.returncode}: {done.stderr[-300:]}"
    return done


def check(name, body, *arguments):
    try:
        body(*arguments)
        outcome, detail = "ok", ""
    except (Note, Skip) as reason:
        outcome, detail = type(reason).__name__.lower(), f": {reason}"
    except Exception as error:
        outcome, detail = "FAIL", f": {error!r}"
    counts[outcome] += 1
    print(f"{outcome:4} {name}{detail}", flush=True)


def text(path):
    with open(path, "rb") if os.path.exists(path) else gzip.open(path + ".gz") as file:
        return file.read().decode()


def rows(store):
    database = sqlite3.connect(f"{store}/results.sqlite")
    found = database.execute("SELECT point, seed, verdict, digest FROM runs").fetchall()
    database.close()
    return set(found)


def copy(store):
    target = "copies/" + store.replace("/", "-")
    shutil.copytree(store, target)
    return target


# Runs


def require_inputs(directory):
    if "/srv/project" in text(f"{directory}/scenario.yaml") and not IS_PRIVATE:
        raise Skip("its inputs are named below /srv/project; run as root")


def run_opens(directory):
    require_inputs(directory)
    summary = json.loads(text(f"{directory}/summary.json"))
    with open("stored.yaml", "w") as file:
        file.write(text(f"{directory}/scenario.yaml"))
    run("validate", "stored.yaml")
    report = run("report", directory, "--text").stdout
    assert f"{summary['scenario']} {'passed' if summary['verdict'] == 'pass' else 'failed'}" in report, report
    run("report", directory, "--out", "page.html")
    assert summary["digest"] in text("page.html")
    if summary["operations"]["invoked"] and summary["scenario"] in ("stale", "stale-small", "notes", "healing"):
        history = glob.glob(f"{directory}/history.jsonl*")[0]
        result = json.loads(run("check", history, "--format", "json", exits=(0, 1)).stdout)
        assert (result["verdict"] == "violated") == (summary["verdict"] == "violation"), result


def run_replays(directory):
    require_inputs(directory)
    summary = json.loads(text(f"{directory}/summary.json"))
    is_real = "machine" in summary
    done = run("replay", directory, "--format", "json", exits=(0, 1, 65, 3) if is_real else (0, 1, 65))
    if done.returncode in (3, 65):
        assert re.search(r"cannot be replayed|the run differs", done.stderr), done.stderr
        raise Note(done.stderr.strip().splitlines()[-1][:160])
    replayed = json.loads(done.stdout)
    for field in ("verdict", "digest", "events", "operations"):
        assert replayed[field] == summary[field], field
    run("inspect", directory, "--at", "1s")


def telemetry_opens():
    (directory,) = glob.glob("runs/stale/60-*")
    assert "put" in run("traces", directory, "--name", "put").stdout
    run("export", directory, "--csv", "series")
    samples = [line for line in text(f"{directory}/metrics.om").splitlines() if not line.startswith("#")]
    assert len(text("series/metrics.csv").splitlines()) == len(samples) + 1


def still_fails(path):
    done = run("run", path, "--artifacts", "none", "--jobs", "1", "--no-diagnosis", exits=(0, 1, 2))
    if done.returncode != 1:
        raise Note("the scenario is read, but its seed no longer fails")


# Sweeps


def has_expected_tables(store):
    run("export", store, "--csv", "tables")
    for path in glob.glob("expected/before/*.csv"):
        expected = list(csv.DictReader(text(path).splitlines(keepends=True)))
        found = list(csv.DictReader(text("tables/" + os.path.basename(path)).splitlines(keepends=True)))
        for old, new in zip(expected, found, strict=True):
            assert old.items() <= new.items(), f"{path}: {dict(old.items() - new.items())}"


def sweep_opens():
    results = json.loads(run("results", "sweeps/before", "--format", "json").stdout)
    assert (results["runs"], results["verdicts"]["pass"], len(results["points"])) == (12, 12, 2)
    run("report", "sweeps/before", "--out", "page.html")
    assert "cluster.nodes" in text("page.html")
    has_expected_tables("sweeps/before")


def sweeps_compare():
    arguments = ("compare", "sweeps/before", "sweeps/after", "--format", "json")
    assert [point["pairs"] for point in json.loads(run(*arguments).stdout)["verdicts"]] == [6, 6]
    run(*arguments, "--threshold", "client_latency.p50=+5%", exits=(1,))


def sweep_compares_with_new_one():
    run("sweep", "inputs/sizes.yaml", "--jobs", "1", "--out", "new")
    result = run("compare", "sweeps/before", "new", "--threshold", "failures=+0", "--format", "json")
    assert [point["pairs"] for point in json.loads(result.stdout)["verdicts"]] == [6, 6]


def shards_merge():
    run("merge", "sweeps/shard-1", "sweeps/shard-2", "--out", "merged")
    has_expected_tables("merged")


def sweep_resumes():
    store = copy("sweeps/stopped")
    before = rows(store)
    assert json.loads(run("results", store, "--format", "json", exits=(1,)).stdout)["runs"] == len(before) == 6
    failures = sqlite3.connect(f"{store}/results.sqlite").execute("SELECT seed, replay FROM failures").fetchall()
    assert failures == [(60, "faultline run inputs/stale.yaml --seed 60")]
    done = run("sweep", "inputs/stale.yaml", "--seeds", "55..70", "--jobs", "1", "--out", store, exits=(1, 65))
    assert before <= rows(store), "stored runs were lost"
    if done.returncode == 65:
        assert "damaged" not in done.stderr, done.stderr
        raise Note(done.stderr.strip()[:160])
    assert len(rows(store)) == 16


# Hunts, crash tests and findings


def findings_of(report):
    return report["scenarios"][0]["findings"]


def campaign_opens(store):
    stored = json.loads(text(f"{store}/report.json"))
    report = json.loads(run("results", store, "--format", "json", exits=(1,)).stdout)
    assert report["scenarios"][0]["runs"] == stored["scenarios"][0]["runs"]
    assert len(report["scenarios"][0]["tested"]["matrix"]) == len(stored["scenarios"][0]["tested"]["matrix"])
    assert len(findings_of(report)) == len(findings_of(stored)) == 1
    for field in ("id", "state", "runs", "summary", "faults", "evidence"):
        assert findings_of(report)[0][field] == findings_of(stored)[0][field], field
    run("report", store, "--out", "page.html")
    assert findings_of(stored)[0]["id"] in text("page.html")
    run("export", store, "--csv", "tables")
    assert len(list(csv.DictReader(text("tables/runs.csv").splitlines(keepends=True)))) == len(rows(store))


def campaign_resumes(original, finding, *command):
    store = copy(original)
    before = rows(store)
    done = run(*command, "--jobs", "1", "--no-report", "--out", store, "--format", "json", exits=(1, 2))
    states = {entry["id"]: entry["state"] for entry in findings_of(json.loads(done.stdout))}
    assert states.get(finding) in ("new", "open", "unconfirmed"), f"the finding was lost: {states}"
    assert before <= rows(store), "stored runs were lost"


def findings_file_is_read(name, state):
    shutil.copy(f"findings/{name}.yaml", "listed.yaml")
    arguments = ("hunt", "inputs/stale.yaml", "--jobs", "1", "--no-report", "--findings", "listed.yaml")
    runs = "1" if state else "0"
    done = run(
        *arguments,
        "--runs",
        runs,
        "--update-findings",
        "--out",
        f"with-{name}",
        "--format",
        "json",
        exits=(0, 1, 2),
    )
    if state:
        (entry,) = [entry for entry in findings_of(json.loads(done.stdout)) if entry["id"] == "stale-read"]
        assert entry["state"] == state and entry["runs"] > 0, entry
    kept = r"^ +(?:- id|scenario|status|reason|under|check|found_by|options|schedule):.*$"
    for line in re.findall(kept, text(f"findings/{name}.yaml"), re.M):
        assert line.replace('"', "") in text("listed.yaml").replace('"', ""), (
            f"--update-findings lost or changed: {line}"
        )


# Live nodes


@contextlib.contextmanager
def started(*commands):
    if not LIVE or not IS_PRIVATE:
        raise Skip("needs FAULTLINE_LIVE, and root for a private network")
    with socket.socket() as control:
        # SIOCSIFFLAGS with IFF_UP, which is `ip link set lo up`.
        fcntl.ioctl(control, 0x8914, struct.pack("16sH22x", b"lo", 1))
    quiet = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    processes = [subprocess.Popen([LIVE, *command], **quiet) for command in commands]
    try:
        yield
        assert all(process.poll() is None for process in processes), "a process has exited"
    finally:
        for process in processes:
            process.kill()
            process.wait()


def cluster_restarts():
    def kv(*arguments):
        return run(
            "kv", *arguments, "--config", "live/cluster/client.yaml", "--timeout", "60s", program=LIVE
        ).stdout

    with started(*(("node", "--config", f"live/cluster/{name}.yaml") for name in ("n2", "n3", "n4"))):
        assert kv("scan", "") == text("expected/live-scan.tsv")
        kv("put", "later", "written")
        assert kv("get", "later") == "written\n"
        assert "impaired" not in kv("status")


def recordings_replay():
    done = run("replay", "live/cluster/inputs", "--out", "replayed", "--format", "json", exits=(0, 3, 65))
    if done.returncode != 0:
        assert "version" in done.stderr and "corrupt" not in done.stderr, done.stderr
        raise Note(done.stderr.strip()[:160])
    assert json.loads(done.stdout)["events"] > 100


os.mkdir("copies")
check("inputs: validate", run, "validate", "inputs", "inputs/notes", "shrunk")
for path in sorted(glob.glob("runs/*/*")):
    check(f"{path}: validate, report, check", run_opens, path)
    check(f"{path}: replay, inspect", run_replays, path)
check("runs/stale: traces, export", telemetry_opens)
for path in sorted(glob.glob("runs/*/*/smallest.yaml") + glob.glob("*/*/finding-*.yaml") + glob.glob("shrunk/*")):
    check(f"{path}: run", still_fails, path)
check("sweeps/before: results, report, export", sweep_opens)
check("sweeps: compare", sweeps_compare)
check("sweeps/before: compare with a new sweep", sweep_compares_with_new_one)
check("sweeps: merge", shards_merge)
check("sweeps/stopped: results, SQL, resume", sweep_resumes)
for path in ("hunts/stale", "hunts/notes", "crashes/notes"):
    check(f"{path}: results, report, export", campaign_opens, path)
check(
    "hunts/stale: resume", campaign_resumes, "hunts/stale", "stale-read", "hunt", "inputs/stale.yaml", "--runs", "2"
)
NOTES = "inputs/notes/notes.yaml"
check("hunts/notes: resume", campaign_resumes, "hunts/notes", "lost-write", "hunt", NOTES, "--runs", "1")
check(
    "crashes/notes: resume", campaign_resumes, "crashes/notes", "lost-write", "crashes", NOTES, "--until", "250ms"
)
for name, state in (("open", "open"), ("accepted", "accepted"), ("notes", None), ("crashes", None)):
    check(f"findings/{name}.yaml: hunt, --update-findings", findings_file_is_read, name, state)
check("live/cluster/inputs: replay", recordings_replay)
check("live/cluster: restart, scan, put", cluster_restarts)
print(", ".join(f"{count} {outcome}" for outcome, count in counts.items()))
sys.exit(1 if counts["FAIL"] else 0)
