"""A user's directory, in which the tests check what Faultline does to files."""

import contextlib
import shutil
import sqlite3
import subprocess

from support import FAULTLINE, ROOT

STORED = ROOT / "Tests/Fixtures/Stored"

TINY = """\
faultline: 1
name: tiny
duration: 1s
cluster: {nodes: 1}
workload: {clients: 1, rate: 50/s, keys: 1, start: 400ms}
expect: [safety]
"""
# The leader answers reads by itself, so this seed has a stale read.
STALE = (STORED / "0.3.0/inputs/stale.yaml").read_text()
SERVER = """\
faultline: 1
name: server
duration: 1s
cluster: {nodes: 1, program: server, server: {command: sh /scenario/server.sh}}
expect: [safety]
"""


class Project:
    """A user's directory, in which commands run."""

    def __init__(self, path):
        self.path = path
        path.mkdir(parents=True, exist_ok=True)
        for name, text in [("tiny.yaml", TINY), ("stale.yaml", STALE), ("server.yaml", SERVER)]:
            self.write(name, text)
        self.write("server.sh", "echo first version\nexec sleep 100\n")

    def __truediv__(self, name):
        return self.path / name

    def run(self, command, exits=0, program=FAULTLINE):
        """Runs a command line in a shell, and checks its exit code unless `exits` is None."""
        done = subprocess.run(
            ["sh", "-c", f'"$0" {command}', program], cwd=self.path, capture_output=True, text=True, timeout=600
        )
        assert exits is None or done.returncode == exits, (
            f"{command}: {done.returncode}: {done.stdout}{done.stderr}"
        )
        return done

    def write(self, name, content):
        (self / name).parent.mkdir(parents=True, exist_ok=True)
        (self / name).write_bytes(content if isinstance(content, bytes) else content.encode())

    def one(self, pattern):
        (path,) = self.path.glob(pattern)
        return path

    def files(self, directory="."):
        paths = (self / directory).rglob("*")
        return {str(path.relative_to(self.path)): path.read_bytes() for path in paths if path.is_file()}

    def sql(self, store, statement):
        with contextlib.closing(sqlite3.connect(self / store / "results.sqlite")) as database, database:
            return database.execute(statement).fetchall()

    def copy_stored(self, release):
        shutil.copytree(STORED / release, self.path, dirs_exist_ok=True)

    def rejects(self, command, *words):
        """Checks that a command ends with one error that has the words, and changes nothing."""
        before = self.files()
        error = self.run(command, exits=65).stderr
        assert len(error.splitlines()) == 1 and all(word in error for word in words), error
        assert self.files() == before
