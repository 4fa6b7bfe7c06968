"""The live commands replace or delete only what they wrote, and only if nobody has changed it since."""

import pathlib
import socket
from collections.abc import Callable

import pytest
from clusters import Cluster, command, rejects
from pki import API
from test_spire import Server, serve  # noqa: F401

pytestmark = pytest.mark.live
SVID_FILES = ["bundle.pem", "svid.key", "svid.pem"]


@pytest.fixture
def server(serve: Callable[[], Server]) -> Server:  # noqa: F811
    server = serve()
    server("entry", "create", API)
    return server


def plant(path: pathlib.Path, text: str = "7\n") -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def test_init_does_not_replace_a_cluster(tmp_path: pathlib.Path) -> None:
    assert command("init", tmp_path, "--tls").returncode == 0
    code, message = rejects(tmp_path, "init", tmp_path, "--tls")
    assert code == 65 and "the directory is not empty" in message


@pytest.mark.parametrize("name", ["starts", "identity", "format-version", "files/intact", "files/prepared"])
def test_a_node_does_not_take_over_files_with_its_names(make: Callable[..., Cluster], name: str) -> None:
    cluster = make(nodes=1, data="mine")
    plant(cluster.directory / "mine" / name)
    node = ["node", "--config", cluster.directory / "n1.yaml"]
    assert f"mine/{name.split('/')[0]}: " in rejects(cluster.directory, *node, "--new")[1]
    assert rejects(cluster.directory, *node)[0] == 74


def test_a_node_keeps_other_files_in_its_directories(make: Callable[..., Cluster]) -> None:
    cluster = make(nodes=1, record="inputs")
    names = ["inputs/n1-000000.inputs", "n1/starts.new", "n1/identity.new"]
    for name in names:
        plant(cluster.directory / name)
    done = command("node", "--config", cluster.directory / "n1.yaml")
    assert done.returncode == 74 and names[0] in done.stderr
    cluster.start().call("Put", key=b"a", value=b"1")
    assert [(cluster.directory / name).read_text() for name in names] == ["7\n"] * 3


def test_samples_replace_only_unchanged_samples(tmp_path: pathlib.Path) -> None:
    samples = ["certs", "samples", tmp_path]
    plant(tmp_path / "unknown.ocsp")
    assert "unknown.ocsp: Faultline has no record of writing" in rejects(tmp_path, *samples)[1]
    (tmp_path / "unknown.ocsp").unlink()

    assert command(*samples).returncode == 0
    first = (tmp_path / "root.pem").read_text()
    assert command(*samples).returncode == 0 and (tmp_path / "root.pem").read_text() != first
    plant(tmp_path / "good.crl")
    assert "good.crl: this file has changed" in rejects(tmp_path, *samples)[1]


@pytest.mark.parametrize("name", SVID_FILES)
def test_an_svid_replaces_only_an_unchanged_svid(server: Server, tmp_path: pathlib.Path, name: str) -> None:
    fetch = ["spire", "fetch", "--endpoint", server.socket, "--write", tmp_path]
    mint = ["spire", "mint", API, "--server", server.directory / "admin.sock", "--write", tmp_path]
    plant(tmp_path / name)
    for words in (fetch, mint):
        assert f"{name}: Faultline has no record of writing" in rejects(tmp_path, *words)[1]
    (tmp_path / name).unlink()

    keys = set()
    for words in (fetch, mint, mint):
        assert command(*words).returncode == 0
        keys.add((tmp_path / "svid.key").read_text())
    assert len(keys) == 3 and {(tmp_path / each).stat().st_mode & 0o777 for each in SVID_FILES} == {0o600}
    plant(tmp_path / name)
    assert f"{name}: this file has changed" in rejects(tmp_path, *fetch)[1]


def test_a_collision_does_not_use_up_a_join_token(server: Server, tmp_path: pathlib.Path) -> None:
    (token,) = server("agent", "token")
    plant(tmp_path / "svid.key")
    assert server.attempt("agent", "attest", "--write", tmp_path, input=token).returncode != 0
    assert (tmp_path / "svid.key").read_text() == "7\n"

    # A bundle that the user has saved is no collision if it is the server's.
    plant(tmp_path / "agent/bundle.pem", server.attempt("bundle", "show", "--pem").stdout)
    server("agent", "attest", "--write", tmp_path / "agent", input=token)


def test_credentials_without_a_manifest_are_renewed_and_kept(server: Server, tmp_path: pathlib.Path) -> None:
    """Faultline 0.3.0 wrote the same files, but no manifest."""
    for words, file in (
        (["certs", "samples"], tmp_path / "samples/root.pem"),
        (["spire", "mint", API, "--server", server.directory / "admin.sock", "--write"], tmp_path / "api/svid.key"),
    ):
        assert command(*words, file.parent).returncode == 0
        (file.parent / ".faultline-outputs").unlink()
        old, kept = file.read_text(), file.parent / ".faultline-replaced" / file.name
        assert command(*words, file.parent).returncode == 0
        assert file.read_text() != old and kept.read_text() == old and kept.stat().st_mode & 0o777 == 0o600


def test_the_server_keeps_a_socket_that_is_in_use(tmp_path_factory: pytest.TempPathFactory) -> None:
    # Unix socket paths have a short length limit.
    directory = tmp_path_factory.mktemp("s")
    path = directory / "user/socket"
    path.parent.mkdir()
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as other:
        other.bind(str(path))
        code, message = rejects(path.parent, "spire", "serve", "--data", directory, "--workload-api", path)
    assert code == 69 and "the path is in use" in message


def test_the_server_removes_only_its_own_files(server: Server) -> None:
    plant(server.directory / "state.json.new")
    server("agent", "token")
    (server.directory / "workload.sock").unlink()
    plant(server.directory / "workload.sock")
    server.process.terminate()
    assert server.process.wait(60) == 0 and not (server.directory / "admin.sock").exists()
    assert [(server.directory / name).read_text() for name in ("state.json.new", "workload.sock")] == ["7\n"] * 2

    (server.directory / "workload.sock").unlink()
    server.start()
