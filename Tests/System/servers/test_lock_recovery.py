"""A lock service has not recovered if its holders cannot release the lock, even though its leases expire."""

import json

import pytest
from support import faultline

pytestmark = pytest.mark.gate
# The scripts of the built-in Redis client: one acquires the lock, and the other sets the rest of its lease.
SERVER = r"""
import os, socketserver, sys, time
is_broken = os.path.exists("started") and sys.argv[1] == "broken"
open("started", "w").close()
os.sync()
lock = {"owner": None, "end": time.time() + 0.3}
def respond(words):
    owner, lease = words[-2], int(words[-1]) / 1000
    is_free = time.time() >= lock["end"]
    if lease == 0 and is_broken:
        return b"-ERR cannot release\r\n"
    if is_free if words[2] == b"2" else not is_free and lock["owner"] == owner:
        lock.update(owner=owner, end=time.time() + lease)
        return b":%d\r\n" % (time.time() * 1e6)
    return b"$-1\r\n"
class Connection(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            self.wfile.write(respond([[self.rfile.readline() for _ in "ab"][1].strip() for _ in range(int(line[1:]))]))
socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer(("", 6379), Connection).serve_forever()
"""


@pytest.mark.parametrize(("mode", "code"), [("broken", 1), ("correct", 0)])
def test_releases_must_work_after_a_restart(tmp_path, mode, code):
    (tmp_path / "server.py").write_text(SERVER)
    server = {"command": f"python3 -S /scenario/server.py {mode}", "ready": {"port": 6379}}
    server["client"] = {"builtin": "redis", "options": {"lease": 0.3}}
    scenario = {"faultline": 1, "name": "lock", "duration": "4s", "settle": {"within": "10s", "watch": "5s"}}
    scenario["cluster"] = {"nodes": 1, "program": "server", "server": server}
    scenario["workload"] = {"type": "fenced-lock", "clients": 2, "think": "200ms"}
    scenario["faults"] = [{"at": "2s", "for": "1s", "crash": "n1"}]
    (tmp_path / "lock.yaml").write_text(json.dumps(scenario))
    done = faultline("run", tmp_path / "lock.yaml", "--artifacts=none", "--no-diagnosis")
    assert done.returncode == code and (code == 0 or "cannot release" in " ".join(done.stdout.split())), done.stdout
