"""Scenarios on real processes, and the replay of recordings."""

import json
import pathlib
import re
import shlex
import signal
import struct
import subprocess

import pytest
from clusters import background, command, eventually, frame
from support import FAULTLINE, LIVE, ROOT

pytestmark = pytest.mark.live
SCENARIO = "scenarios/live/one-minute.yaml"


def run(out, *options, **settings):
    done = command(
        "run",
        SCENARIO,
        "--out",
        out,
        "--format",
        "json",
        *options,
        *(f"--set={key}={value}" for key, value in settings.items()),
    )
    assert done.stdout, done.stderr
    return done, json.loads(done.stdout)


@pytest.mark.timed
def test_one_minute_of_faults(tmp_path, transport):
    done, summary = run(tmp_path, "--transport", transport)
    assert done.returncode == 0, (summary["expectations"], summary["faults"])
    assert summary["operations"]["ok"] > 500 and summary["marks"]["snapshot_installed"] > 0
    directory = pathlib.Path(summary["artifacts"])
    assert command("check", directory / "history.jsonl", program=FAULTLINE).returncode == 0
    assert summary["digest"] in command("replay", directory, program=FAULTLINE).stdout
    page = (directory / "report.html").read_bytes()
    assert (
        command("report", directory, program=FAULTLINE).returncode == 0
        and (directory / "report.html").read_bytes() == page
    )
    assert [path.name for path in tmp_path.iterdir()] == ["one-minute"]


def test_stale_reads_of_real_nodes_are_found(tmp_path):
    # A partitioned leader keeps serving reads until a write timeout sends each client to the new leader.
    done, _ = run(
        tmp_path,
        duration="20s",
        expect="[linearizable]",
        cluster="{nodes: 3, program: raft-kv, raft: {check_quorum: false, election_timeout: 500ms..1s}}",
        workload="{clients: 4, rate: 40/s, mix: {put: 5%, get: 95%}, keys: 1, reads: local, timeout: 6s, retry: {timeout: 3s}}",
        faults="[{at: 5s, for: 6s, partition: {isolate: leader}}, {at: 13s, for: 6s, partition: {isolate: leader}}]",
    )
    assert done.returncode == 1 and list(tmp_path.glob("*/*/linearizability.txt"))


def test_reads_beyond_the_admission_limit_are_retried(tmp_path):
    workload = (
        "{clients: 1, think: 1h, in_flight: 300, mix: {get: 100%}, start: 4s, timeout: 20s, retry: {timeout: 10s}}"
    )
    _, summary = run(
        tmp_path,
        duration="12s",
        cluster="{nodes: 1, program: raft-kv}",
        faults="[]",
        workload=workload,
        expect="[safety]",
    )
    assert summary["operations"]["ok"] == 300


def test_a_run_that_skips_a_fault_reports_it_and_does_not_pass(tmp_path):
    fault = "[{at: 1s, clock: {nodes: n1, step: 5s}}]"
    done, summary = run(tmp_path, duration="4s", faults=fault, expect="[safety]", **{"workload.stop": "4s"})
    assert done.returncode == 2 and "omits `clock` faults" in done.stderr
    assert summary["expectations"][-1]["name"] == "left_out"


def test_an_interruption_leaves_no_process_and_no_file(tmp_path):
    def nodes():
        return subprocess.run(["pgrep", "-f", f"node --config {tmp_path}"], capture_output=True).stdout.split()

    def sockets(pid):
        return set(
            re.findall(
                r"socket:\S+",
                subprocess.run(["ls", "-l", f"/proc/{pid}/fd"], capture_output=True, text=True).stdout,
            )
        )

    for number, code in ((signal.SIGINT, 130), (signal.SIGKILL, -9)):
        process = background("run", ROOT / SCENARIO, "--out", tmp_path / number.name, log=tmp_path / "log")
        eventually(lambda: len(nodes()) == 4)
        # A node that inherited the proxy sockets would keep their connections open.
        assert not sockets(process.pid) & sockets(int(nodes()[0]))
        process.send_signal(number)
        assert process.wait(60) == code
        eventually(lambda: not nodes())
    assert not list((tmp_path / "SIGINT").iterdir())


def test_replaying_a_recording_reproduces_the_digest(make, tmp_path):
    def replay(path):
        return command("replay", path, "--out", tmp_path / "runs", program=FAULTLINE)

    cluster = make(record="inputs").start()
    cluster.call("Put", key=b"a", value=b"first")
    cluster.stop(2)
    cluster.start(2)
    assert cluster.kv("put", "a", "second").returncode == 0
    assert [cluster.stop(node, signal.SIGTERM) for node in (1, 2, 3)] == [0, 0, 0]
    digests = [re.search(r"digest=(\w+)", cluster.log(node))[1] for node in (1, 2, 3)]
    output = replay(cluster.directory / "inputs").stdout
    assert all(digest in output for digest in digests) and list(tmp_path.glob("runs/*/*/report.html"))

    file = cluster.directory / "inputs/n1-000000.inputs"
    assert digests[0] in replay(file).stdout
    whole = file.read_bytes()
    file.write_bytes(whole + whole[:10])
    assert "whose 10 bytes were not replayed" in " ".join(replay(file).stdout.split())
    rest, changed = whole.replace(b"first", b"other"), b""
    file.write_bytes(rest)
    assert "is corrupt" in replay(file).stderr
    while rest:
        end = 4 + struct.unpack_from("<I", rest)[0]
        changed, rest = changed + rest[:4] + frame(rest[36:end], rest[4:8]), rest[end:]
    file.write_bytes(changed)
    assert "n1 diverged in step" in replay(file).stderr


def test_the_documentation_has_the_keys_and_its_first_example_works(tmp_path):
    page = (ROOT / "docs/how-to/live.md").read_text()
    assert command("keys").stdout in page
    lines = [
        line[4:]
        for line in page.split("## Start a cluster")[1].split("\n## ")[0].splitlines()
        if line.startswith("    ")
    ]
    script = "\n".join(
        line[2:].replace("./faultline live", shlex.join(LIVE)) for line in lines if line.startswith("$ ")
    )
    done = subprocess.run(
        ["bash", "-ec", f"trap 'kill $(jobs -p) || true' EXIT\n{script}"],
        cwd=tmp_path,
        capture_output=True,
        text=True,
        timeout=120,
    )
    assert done.returncode == 0, done.stderr
    for line in lines:
        assert line.startswith("$ ") or re.search(re.sub(r"\d+", r"\\d+", re.escape(line)), done.stdout), (
            done.stdout
        )


def test_the_snapshot_benchmark_reports_each_phase(tmp_path):
    done = command("bench", "--snapshot", "2", "--rounds", "1", "--duration", "100ms", "--data", tmp_path)
    assert done.returncode == 0, done.stderr
    assert re.findall(r"^\| 1 \| ([a-z ]+) \|", done.stdout, re.M) == [
        "no snapshot",
        "taking the snapshot",
        "sending it to a new member",
    ]
    assert not list(tmp_path.iterdir())


def test_the_benchmark_reports_why_a_node_failed(tmp_path):
    done = command("--fsize=100000", *LIVE, "bench", "--snapshot", "2", "--data", tmp_path, program="prlimit")
    assert re.search(r"^error: n\d failed; last output line: .*File too large", done.stderr, re.M), done.stderr
    assert done.returncode != 0 and not list(tmp_path.iterdir())
