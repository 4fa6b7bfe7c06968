"""The versions of data directories and recordings. LiveHostTests/LayoutTests.swift has their binary layouts."""

import json
import pathlib
import signal
import struct
from collections.abc import Callable, Iterator

import pytest
from clusters import Cluster, command, eventually, frame, rejects

pytestmark = pytest.mark.live
Make = Callable[..., Cluster]


@pytest.fixture
def stored(make: Make) -> Cluster:
    """A stopped node with a vote, a snapshot and a log. As in Faultline 0.3.0, its directory has no version."""
    cluster = make(nodes=1, raft={"snapshots": {"entries": 3, "keep": 1}}).start()
    for key in (b"a", b"b", b"c", b"d"):
        cluster.call("Put", key=key, value=b"1")
    eventually(lambda: (cluster.directory / "n1/files/1.first").exists())
    assert cluster.stop(1, signal.SIGTERM) == 0
    (cluster.directory / "n1/format-version").unlink(missing_ok=True)
    return cluster


def rejects_node(cluster: Cluster, *options: str) -> tuple[int, str]:
    return rejects(cluster.directory, "node", "--config", cluster.directory / "n1.yaml", *options)


def test_a_data_directory_without_a_version_is_read_whole(stored: Cluster) -> None:
    stored.start()
    assert [pair.key for pair in stored.call("Scan").pairs] == [b"a", b"b", b"c", b"d"]
    assert "impaired" not in stored.log(1)


@pytest.mark.parametrize("name", ["format-version", "files/0.record", "files/3.record", "files/1.first"])
def test_a_newer_data_directory_is_rejected_untouched(stored: Cluster, name: str) -> None:
    data = stored.directory / "n1"
    if name == "format-version":
        (data / name).write_bytes(frame(b"2", b"FLWV"))
    else:
        old = (data / name).read_bytes()
        (data / name).write_bytes(frame(old[32:], old[:4], version=2))
    # Recovery would remove both.
    (data / "files/prepared").write_bytes(b"staged")
    with next(data.glob("files/*.wal")).open("ab") as log:
        log.write(b"\xfftorn")

    for options in ([], ["--new"]):
        code, message = rejects_node(stored, *options)
        assert code == 65 and "a newer Faultline wrote this data directory, in format version 2" in message


def test_the_version_of_a_data_directory_is_read_before_its_other_files(stored: Cluster) -> None:
    (stored.directory / "n1/format-version").write_bytes(frame(b"2", b"FLWV"))
    (stored.directory / "n1/starts").unlink()
    assert rejects_node(stored)[0] == rejects_node(stored, "--new")[0] == 65


def test_a_damaged_version_of_a_vote_is_repaired(stored: Cluster) -> None:
    vote = stored.directory / "n1/files/0.record"
    vote.write_bytes(vote.read_bytes().replace(b"FLWR\x01", b"FLWR\x03"))
    stored.start().call("Put", key=b"a", value=b"3")
    assert vote.read_bytes() == vote.with_name("2.record").read_bytes()


@pytest.mark.parametrize("position", [4, 32])
def test_a_damaged_version_of_a_data_directory_is_reported_as_damage(stored: Cluster, position: int) -> None:
    marker = bytearray(frame(b"1", b"FLWV"))
    marker[position] ^= 2
    (stored.directory / "n1/format-version").write_bytes(marker)
    code, message = rejects_node(stored)
    assert code == 74 and "format-version: the file is corrupt" in message


# Recordings


def blocks(recording: bytes) -> Iterator[bytes]:
    """Yields the content of each block."""
    while recording:
        end = 4 + struct.unpack_from("<I", recording)[0]
        yield recording[36:end]
        recording = recording[end:]


def block(content: bytes, name: bytes, version: int = 1) -> bytes:
    return struct.pack("<I", 32 + len(content)) + frame(content, name, version)


def record(cluster: Cluster) -> pathlib.Path:
    cluster.start().call("Put", key=b"a", value=b"recorded")
    assert cluster.stop(1, signal.SIGTERM) == 0
    return next(cluster.directory.glob("inputs/*"))


def test_the_header_of_a_recording_has_the_layout_of_its_version(make: Make) -> None:
    cluster = make(nodes=1, spares=1, raft={"healing": "on"}, zones={"east": ["n2"]}, seed=7, record="inputs")
    header = json.loads(next(blocks(record(cluster).read_bytes())))
    assert [type(header.pop(key)) for key in ("version", "cluster", "raft")] == [str, str, str]
    layout = {"size": 1, "zones": [{"name": "east", "indices": [1]}]}
    expected = {"format": 1, "nodes": ["n1", "n2"], "process": 0, "seed": 7, "layout": layout}
    assert header == expected, "a new layout needs a new format version"


def test_a_recording_is_replayed_unchanged_unless_it_is_newer(make: Make, tmp_path: pathlib.Path) -> None:
    file = record(make(nodes=1, record="inputs"))
    header, *rest = blocks(file.read_bytes())
    steps, replay = b"".join(rest), ["sim", "replay", file, "--out", tmp_path / "runs"]

    for newer in (
        block(b'{"format": 2}', b"FLIH") + block(b"other steps", b"FLIS"),
        block(header, b"FLIH", version=2) + block(steps, b"FLIS"),
        block(header, b"FLIH") + block(steps, b"FLIS", version=2),
    ):
        file.write_bytes(newer)
        code, message = rejects(tmp_path, *replay)
        assert code == 65 and "a newer Faultline wrote this recording, in format version 2" in message

    without_version = json.dumps({key: value for key, value in json.loads(header).items() if key != "format"})
    older = block(without_version.encode(), b"FLIH") + block(steps, b"FLIS")
    file.write_bytes(older.replace(b"FLIH\x01", b"FLIH\x03"))
    assert "is corrupt (header checksum mismatch)" in rejects(tmp_path, *replay)[1]
    file.write_bytes(older)
    assert command(*replay).returncode == 0 and file.read_bytes() == older


def test_a_live_run_has_the_layout_of_its_version_and_a_newer_one_is_rejected(tmp_path: pathlib.Path) -> None:
    faults = "[{at: 1s, for: 200ms, pause: n1}, {at: 1500ms, crash: n2}]"
    settings = ["duration=2s", "workload.start=1s", "workload.stop=2s", "expect=[safety]", f"faults={faults}"]
    command("run", "scenarios/live/one-minute.yaml", "--out", tmp_path, *(f"--set={each}" for each in settings))
    (file,) = tmp_path.glob("*/*/processes.json")
    timeline, summary = json.loads(file.read_text()), json.loads(file.with_name("summary.json").read_text())
    assert summary["format"] == 1 and timeline.keys() == {"origin", "changes"}
    assert [change | {"at": type(change["at"])} for change in timeline["changes"]] == [
        {"kind": kind, "process": process, "at": int}
        for kind, process in (("stopped", 0), ("continued", 0), ("killed", 1))
    ]

    assert "Every step matched" in command("sim", "replay", file.parent).stderr
    file.with_name("summary.json").write_text(json.dumps(summary | {"format": 2}))
    file.write_text("of another shape")
    for verb in ("replay", "report"):
        code, message = rejects(tmp_path, "sim", verb, file.parent)
        assert code == 65 and "a newer Faultline wrote this run, in format version 2" in message
