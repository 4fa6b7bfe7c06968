"""Tests of each image format, and of invalid images."""

import hashlib
import io
import json
import os
import pathlib
import shutil
import socket
import subprocess
import tarfile
import time

import pytest
from support import FAULTLINE, ROOT, call, succeed

pytestmark = pytest.mark.integrations
SERVER = r"""
#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>
void *report(void *word) {
  sleep(2);
  printf("say %s %s %d %s %ld", (char *)word, getenv("FROM"), getuid(), getcwd(0, 0), time(0) % 100);
  printf(" %d %d %d\n", !!gethostbyname("n1"), !!dlopen("/usr/lib/libvoidstar.so", RTLD_NOW), access("/gone", F_OK));
  fflush(stdout);
  return 0;
}
int main(int count, char **words) { return pthread_create(&(pthread_t){0}, 0, report, words[1]) || pause(); }
"""
SETTINGS = {"Entrypoint": ["/server"], "Cmd": ["hello"], "Env": ["FROM=image"], "User": "70", "WorkingDir": "/srv"}
QUIET = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}


def tar(files):
    """Builds a tar archive. A string value becomes a symlink to that path."""
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w") as archive:
        for name, value in files.items():
            entry = tarfile.TarInfo(name)
            entry.mode = 0o755
            if isinstance(value, str):
                entry.type, entry.linkname, value = tarfile.SYMTYPE, value, b""
            entry.size = len(value)
            archive.addfile(entry, io.BytesIO(value))
    return content.getvalue()


def saved(*layers, architecture="amd64", **settings):
    """Builds an archive in the format of `docker save`."""
    layers = {f"{number}.tar": tar(layer) for number, layer in enumerate(layers)}
    digests = ["sha256:" + hashlib.sha256(layer).hexdigest() for layer in layers.values()]
    configuration = {
        "architecture": architecture,
        "os": "linux",
        "config": SETTINGS | settings,
        "rootfs": {"type": "layers", "diff_ids": digests},
    }
    manifest = [{"Config": "config.json", "Layers": list(layers)}]
    return tar(
        {
            "manifest.json": json.dumps(manifest).encode(),
            "config.json": json.dumps(configuration).encode(),
            **layers,
        }
    )


def scenario(directory, server, **keys):
    keys = {"faultline": 1, "name": "test", "duration": "5s", "expect": ["safety"], **keys}
    (directory / "test.yaml").write_text(
        json.dumps({**keys, "cluster": {"nodes": 1, "program": "server", "server": server}})
    )
    return [FAULTLINE, "run", directory / "test.yaml", "--out", directory / "runs", "--format", "json"]


def run(directory, server, **keys):
    """Checks that a run passes deterministically, and returns its summary and output."""
    lines = succeed(*scenario(directory, server, **keys), "--twice").splitlines()
    files = pathlib.Path(next(json.loads(line) for line in lines if line.startswith("{"))["artifacts"])
    return json.loads((files / "summary.json").read_text()), (files / "output.log").read_text()


@pytest.fixture
def musl(tmp_path):
    """An archive whose second layer removes a file of the first."""
    succeed("musl-gcc", "-x", "c", "-", "-o", tmp_path / "server", input=SERVER)
    loader = "lib/ld-musl-x86_64.so.1"
    first = {
        "server": (tmp_path / "server").read_bytes(),
        loader: pathlib.Path("/", loader).read_bytes(),
        "gone": b"",
    }
    (tmp_path / "musl.tar").write_bytes(saved(first, {".wh.gone": b""}))
    return tmp_path / "musl.tar"


def test_all_image_formats_give_the_same_run_and_pulled_images_are_cached(tmp_path, musl):
    with socket.create_server(("127.0.0.1", 0)) as free:
        address = "127.0.0.1:%d" % free.getsockname()[1]
    settings = {"version": "0.1", "storage": {"inmemory": {}}, "http": {"addr": address}}
    (tmp_path / "registry.yaml").write_text(json.dumps(settings))
    with subprocess.Popen(
        ["timeout", "300", "docker-registry", "serve", tmp_path / "registry.yaml"], **QUIET
    ) as registry:
        try:
            while call("curl", "--noproxy", "*", address).returncode and registry.poll() is None:
                time.sleep(0.1)
            for target in (
                f"docker://{address}/musl:1",
                f"oci:{tmp_path}/layout:1",
                f"oci-archive:{tmp_path}/oci.tar",
            ):
                succeed(
                    "skopeo",
                    "--insecure-policy",
                    "copy",
                    "--dest-tls-verify=false",
                    f"docker-archive:{musl}",
                    target,
                )
            first, output = run(tmp_path, {"image": f"{address}/musl:1"})
            skopeo = [
                "skopeo",
                "--insecure-policy",
                "copy",
                "--dest-tls-verify=false",
                "--dest-compress-format=zstd",
            ]
            succeed(*skopeo, f"oci:{tmp_path}/layout:1", f"oci:{tmp_path}/zstd:1")
            succeed(
                *skopeo, "--digestfile", tmp_path / "digest", f"oci:{tmp_path}/zstd:1", f"docker://{address}/new:1"
            )
            pinned = f"{address}/new:moved@{(tmp_path / 'digest').read_text()}"
            assert run(tmp_path, {"image": pinned})[0]["digest"] == first["digest"]
        finally:
            registry.terminate()
    assert "say hello image 70 /srv 2 1 1 -1" in output
    assert [f"sha256:{file['sha256']}" in output for file in first["machine"]["executables"]] == [True]
    for image in f"{address}/musl:1", "musl.tar", "./layout", "./layout:1", "./zstd", "oci.tar":
        assert run(tmp_path, {"image": image})[0]["digest"] == first["digest"], image


@pytest.mark.parametrize(
    "drop", ["gosu redis", "setpriv --reuid redis --regid redis --clear-groups --inh-caps=-all --bounding-set=-all"]
)
def test_an_entrypoint_can_chown_files_and_drop_privileges(tmp_path, debian, drop):
    (tmp_path / "entry").write_text(f"""set -e
        if [ $(id -u) = 0 ]; then chown -R redis:redis .; exec {drop} sh $0 "$@"; fi
        echo say $(id -un) $(stat -c %U .) $(gosu root true 2>/dev/null || echo refused)
        exec "$@"
    """)
    server = {
        "image": str(debian),
        "entrypoint": ["sh", "/scenario/entry"],
        "workdir": "/var/lib/redis",
        "ready": {"port": 6379},
        "command": "redis-server --protected-mode no --appendonly yes --appendfsync always",
        "client": {"builtin": "redis"},
    }
    keys = {
        "workload": {"type": "register", "clients": 1, "think": "20ms"},
        "expect": ["linearizable"],
        "faults": [{"at": "1s", "for": "100ms", "power": "n1", "keeps": "nothing"}],
    }
    assert run(tmp_path, server, **keys)[1].count("say redis redis refused") == 2
    server["command"] += " --appendfsync no"
    assert call(*scenario(tmp_path, server, **keys)).returncode == 1


def test_the_root_of_a_container_can_give_a_file_to_root(tmp_path):
    script = "touch /key; chown 999:999 /key; chown 0:0 /key; chown 0 /key; echo say done; sleep 999"
    files = {"bin/sh": pathlib.Path("/bin/busybox").read_bytes()}
    (tmp_path / "image.tar").write_bytes(saved(files, Entrypoint=["/bin/sh", "-ec", script], User="0"))
    assert "say done" in run(tmp_path, {"image": "image.tar"})[1]


def test_health_check_and_stop_signal_of_an_image(tmp_path):
    files = {"bin/sh": pathlib.Path("/bin/busybox").read_bytes()}
    script = "trap 'echo say interrupted; exit' QUIT; sleep 3; touch /up; while true; do sleep 1; done"
    settings = {
        "Entrypoint": ["/bin/sh", "-c", script],
        "StopSignal": "SIGQUIT",
        "Healthcheck": {"Test": ["CMD-SHELL", "test -e /up"]},
    }
    (tmp_path / "image.tar").write_bytes(saved(files, **settings))
    _, log = run(tmp_path, {"image": "image.tar"}, faults=[{"at": "1s", "for": "3s", "stop": "n1"}], duration="12s")
    assert (
        log.index("the health check has passed") < log.index("the cluster is ready") < log.index("say interrupted")
    )


def refusal(*words):
    done = call(*words)
    assert done.returncode == 69 and len(done.stdout.splitlines()) == 1, done.stdout
    assert not os.path.exists(os.environ["FAULTLINE_CACHE"] + "/work")
    return done.stdout


WRONG = {
    "the file is corrupt": saved({"a": bytes(50_000)})[:20_000],
    "skopeo failed": saved({"a": b"original"}).replace(b"original", b"replaced"),
    "expected linux/amd64": saved({"a": b""}, architecture="arm64"),
    "points outside the image root": saved({"../../../../escaped": b""}),
    "has no program '/server'": saved({"a": b""}),
}


@pytest.mark.parametrize("words", WRONG)
def test_an_invalid_archive_gives_a_short_error(tmp_path, words):
    (tmp_path / "wrong.tar").write_bytes(WRONG[words])
    assert words in refusal(*scenario(tmp_path, {"image": "wrong.tar"}))


def test_a_symlink_in_a_layer_cannot_reach_a_host_directory(tmp_path):
    (tmp_path / "wrong.tar").write_bytes(saved({"link": str(tmp_path), "link/escaped": b""}))
    refusal(*scenario(tmp_path, {"image": "wrong.tar"}))
    assert not (tmp_path / "escaped").exists()


def test_a_missing_image_without_a_network_gives_a_short_error(tmp_path):
    assert "it is not in the cache" in refusal(*scenario(tmp_path, {"image": "127.0.0.1:1/absent"}))


def test_a_full_cache_gives_a_short_error(tmp_path, musl):
    small = 'mount -t tmpfs -o size=200k none "$FAULTLINE_CACHE" && exec "$@"'
    assert "is full" in refusal(
        "unshare", "--mount", "sh", "-c", small, "sh", *scenario(tmp_path, {"image": "musl.tar"})
    )


def layout(directory, layers, declared):
    """An OCI layout whose configuration has the digests of the `declared` layers."""
    (directory / "blobs/sha256").mkdir(parents=True)

    def blob(data, kind):
        digest = hashlib.sha256(data).hexdigest()
        (directory / "blobs/sha256" / digest).write_bytes(data)
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(data)}

    digests = ["sha256:" + hashlib.sha256(layer).hexdigest() for layer in declared]
    configuration = {
        "architecture": "amd64",
        "os": "linux",
        "config": SETTINGS,
        "rootfs": {"type": "layers", "diff_ids": digests},
    }
    manifest = {
        "schemaVersion": 2,
        "config": blob(json.dumps(configuration).encode(), "config.v1+json"),
        "layers": [blob(layer, "layer.v1.tar") for layer in layers],
    }
    (directory / "index.json").write_text(
        json.dumps({"schemaVersion": 2, "manifests": [blob(json.dumps(manifest).encode(), "manifest.v1+json")]})
    )
    (directory / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')


@pytest.mark.parametrize("order", ["a", "abb", "ba", "aa"])
def test_undeclared_layers_are_rejected_even_if_the_genuine_image_is_cached(tmp_path, order):
    layers = {name: tar({name: order.encode()}) for name in "ab"}
    layout(tmp_path / "forged", [layers[name] for name in order], layers.values())
    layout(tmp_path / "genuine", layers.values(), layers.values())
    for image, words in (
        ("forged", "cannot use the image"),
        ("genuine", "has no program"),
        ("forged", "cannot use the image"),
    ):
        assert words in refusal(*scenario(tmp_path, {"image": f"./{image}"}))


def test_symlinks_in_a_layout_or_its_archive_are_rejected(tmp_path):
    layers = [tar({"a": b""})]
    layout(tmp_path / "image", layers, layers)
    (tmp_path / "image/blobs").rename(tmp_path / "elsewhere")
    (tmp_path / "image/blobs").symlink_to(tmp_path / "elsewhere")
    succeed("tar", "-cf", tmp_path / "image.tar", "-C", tmp_path / "image", ".")
    assert "is a symlink" in refusal(*scenario(tmp_path, {"image": "./image"}))
    assert "has a link" in refusal(*scenario(tmp_path, {"image": "image.tar"}))


def test_a_standard_library_without_bytecode_is_compiled_once(tmp_path, debian):
    root = tmp_path / "root"
    succeed("cp", "-a", debian, root)
    succeed("sh", "-c", f"find {root}/usr/lib -name __pycache__ -prune -exec rm -r {{}} +")
    program = (
        "import sys, time; compiled = [];"
        "sys.addaudithook(lambda event, details: event == 'compile' and compiled.append(str(details[1])));"
        "import json.tool; print('say', sum(name.endswith('.py') for name in compiled), flush=True); time.sleep(99)"
    )
    server = {"image": str(root), "command": ["python3", "-c", program]}
    first, second = run(tmp_path, server), run(tmp_path, server)
    assert first[1].count("say 0") == 1
    assert first[0]["digest"] == second[0]["digest"]
    assert not list(root.glob("usr/lib/**/*.pyc"))


def test_a_compose_project_has_its_verdict(tmp_path, monkeypatch, debian):
    project = shutil.copytree(ROOT / "scenarios/servers/notes", tmp_path / "notes")
    succeed("cp", "-a", debian, project / "python")
    monkeypatch.setenv("PYTHON_IMAGE", "./python")
    command = [FAULTLINE, "run", project / "compose.yaml", "--out", tmp_path / "runs"]
    succeed(*command, "--twice")
    done = call(*command, "--set", "faults=[{at: 2s, for: 100ms, power: notes, keeps: nothing}]")
    assert done.returncode == 1 and "linearizab" in done.stdout, done.stdout
