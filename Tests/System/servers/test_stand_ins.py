"""What stands in for Linux, Prometheus or Toxiproxy follows the original, and its limits are not the program's bugs."""

import json
import pathlib
import resource
import textwrap

import pytest
from support import FAULTLINE, call, faultline

pytestmark = pytest.mark.gate
HTTP = """
import http.server
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        status, location, body = respond(self.path)
        self.send_response(status)
        self.send_header("Location", location)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
http.server.HTTPServer(("", 8000), Handler).serve_forever()
"""


@pytest.fixture
def run(tmp_path):
    def run(program, *arguments, server=(), **keys):
        (tmp_path / "server.py").write_text(program)
        server = {"command": "python3 -Su /scenario/server.py", "ready": {"port": 8000}, **dict(server)}
        cluster = {"nodes": 1, "program": "server", "server": server}
        scenario = {"faultline": 1, "name": "test", "duration": "2s", "cluster": cluster, **keys}
        (tmp_path / "test.yaml").write_text(json.dumps(scenario))
        options = ["--out", tmp_path / "runs", "--no-report", "--format=json", "--no-diagnosis"]
        done = faultline("run", tmp_path / "test.yaml", *options, *arguments)
        done.files = pathlib.Path(json.loads(done.stdout)["artifacts"])
        return done

    return run


@pytest.mark.parametrize("number", [452, 600])
def test_a_probe_of_a_newer_system_call_does_not_excuse_a_crash(run, number):
    program = (
        f"import ctypes, os, time\nprint('up')\ntime.sleep(1)\nctypes.CDLL(None).syscall({number})\nos._exit(1)"
    )
    assert run(program, server={"ready": {"line": "up"}}).returncode == 1


@pytest.mark.parametrize("location", ["/Metrics/", "Metrics/", "http://n1:8000/Metrics/"])
def test_a_scrape_follows_a_redirect_and_its_labels_can_be_exported(run, tmp_path, location):
    sample = rb'errors_total{reason="reply {\"code\":\"busy\"} from db"} 3' + b"\n"
    respond = f"respond = lambda path: (200, '', {sample!r}) if path == '/Metrics/' else (307, {location!r}, b'')"
    done = run(respond + HTTP, server={"metrics": {"port": 8000}})
    assert done.returncode == 0, done.stderr
    assert faultline("export", done.files, "--csv", tmp_path / "tables").returncode == 0
    assert '"reply {""code"":""busy""} from db"' in (tmp_path / "tables/metrics.csv").read_text()


def test_a_loop_of_redirects_ends(run):
    done = run("respond = lambda path: (307, '/metrics', b'')" + HTTP, server={"metrics": {"port": 8000}})
    assert done.returncode == 2 and "status 307" in done.stderr


TOXIC = """
import json, sys, urllib.request
def post(path, body):
    urllib.request.urlopen("http://localhost:8474" + path, json.dumps(body).encode())
def works():
    try:
        return urllib.request.urlopen("http://127.0.0.1:18000/", timeout=1).status == 200
    except OSError:
        return False
post("/proxies", {"name": "db", "listen": "127.0.0.1:18000", "upstream": "n1:8000"})
post("/proxies/db/toxics", {"name": "t", "type": sys.argv[1], "attributes": {"loss_rate": 0.0}})
assert works()
post("/proxies/db/toxics/t", {"attributes": {"loss_rate": 1.0}})
assert not works()
"""


@pytest.mark.parametrize(("toxic", "code"), [("packet_loss", 0), ("of_a_later_release", 2)])
def test_an_unknown_toxic_is_a_limit(run, tmp_path, toxic, code):
    command = ["--", "/usr/bin/python3", "-Sc", TOXIC, toxic]
    done = run("respond = lambda path: (200, '', b'')" + HTTP, *command, settle={"watch": "1s"})
    assert done.returncode == code and (code == 0 or "Faultline limit" in done.stderr), done.stderr


def test_a_wildcard_in_the_path_finds_the_newest_version(run, tmp_path):
    done = run(
        "import os, time\nprint('up', os.environ['PATH'])\ntime.sleep(999)",
        server={"ready": {"line": "up"}, "environment": {"PATH": "/usr/lib/postgresql/*/bin:/usr/bin"}},
    )
    installed = sorted(pathlib.Path("/usr/lib/postgresql").glob("*/bin"), key=lambda path: -float(path.parent.name))
    assert f"up {':'.join(map(str, installed))}:/usr/bin\n" in (done.files / "output.log").read_text()


JETSTREAM = """
    import json, socketserver
    conditional = []
    class Connection(socketserver.StreamRequestHandler):
        def handle(self):
            for line in self.rfile:
                if not line.startswith(b"HPUB"):
                    continue
                _, subject, inbox, _, total = line.decode().split()
                reply = {"seq": 0}
                if b"Expected" in self.rfile.read(int(total) + 2):
                    conditional.append(subject)
                    reply = {"error": {"err_code": 10164}} if len(conditional) % 2 else reply
                text = json.dumps(reply)
                self.wfile.write(f"MSG {inbox} 1 {len(text)}\\r\\n{text}\\r\\n".encode())
    socketserver.ThreadingTCPServer(("", 8000), Connection).serve_forever()
"""


def test_the_nats_client_repeats_a_write_that_met_another_in_flight(run):
    client = {"builtin": "nats", "options": {"port": 8000}}
    done = run(
        textwrap.dedent(JETSTREAM),
        server={"client": client},
        workload={"type": "counter", "clients": 1, "think": "200ms"},
    )
    history = (done.files / "history.jsonl").read_text()
    assert '"type":"ok"' in history and '"type":"info"' not in history


def test_a_large_range_of_seeds_needs_no_memory():
    def limit():
        resource.setrlimit(resource.RLIMIT_AS, (4 << 30, 4 << 30))

    options = ["--seeds=1..100000000", "--for=2s", "--jobs=1", "--artifacts=none", "--fail-fast"]
    done = call(FAULTLINE, "run", "scenarios/failing/leader-answers-by-itself.yaml", *options, preexec_fn=limit)
    assert done.returncode in (1, 2) and "of 100,000,000" in done.stdout.replace("100000000", "100,000,000")
