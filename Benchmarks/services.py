#!/usr/bin/env python3
"""Prints the table of services in results/detection.md.

`install` installs the libraries of Benchmarks/scoreboards/services in /opt/services, and needs root. `scenarios` checks that each
baseline run passes, that a written fault shows the bug, and that the fix passes that fault. `hunts` runs one blind
hunt for each bug. All accept names of bugs or sets, and default to all.
"""

import argparse
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from typing import NamedTuple

import scoreboard
from scoreboard import scenarios

SERVICES = scoreboard.INPUTS / "services"
PREFIX = pathlib.Path("/opt/services")
# The interpreter that the nodes use.
PYTHON = "/usr/bin/python3"
# A directory NAME-VERSION in PREFIX holds that version of a Python package, and these companions.
COMPANIONS = {
    "psycopg-pool": ["psycopg[binary]==3.1.8"],
    "celery-5.2.7": ["kombu==5.2.4", "redis==4.5.5", "setuptools==69.5.1"],
    "celery-5.5.3": ["kombu==5.5.4", "redis==5.2.1"],
    "rq-1.7.0": ["redis==3.5.3"],
    "rq-1.8.0": ["redis==3.5.3"],
    "rq-1.16.2": ["redis==5.0.8"],
    "rq-2.0.0": ["redis==5.0.8"],
    "apscheduler": ["redis==5.0.8"],
    "dramatiq": ["redis==3.5.3"],
}
# These are unpacked instead of installed, because they conflict with a Node.js that is not Debian's.
NODE_PACKAGES = ["node-pg", "node-split2", "node-xtend", "node-ws"]


class Bug(NamedTuple):
    name: str
    report: str
    # A regular expression for the failure's message.
    symptom: str
    # The `--set` override that fixes the bug.
    fix: str
    # Faults that show the bug, and the duration that they need. Hunts see neither.
    faults: str
    duration: str = "30s"

    @property
    def scenario(self):
        return SERVICES / f"{self.name}.yaml"


def variable(assignment):
    return f"cluster.server.environment.{assignment}"


def version(directory):
    return variable(f"PYTHONPATH={PREFIX}/{directory}")


STUCK = "service-recovers.*app"
DUPLICATE = "twice|duplicate|more than once"
CRASH = "{at: 10s, for: 10s, crash: db}"
FORGET = "{at: 10s, forget: {nodes: app}}"
LOST_PUSH = "{at: 10s, for: 5s, lose_response: {nodes: db, request: (?i)rpush}}"
SETS = {
    "development": [
        Bug(
            "redis-py-2624",
            "redis/redis-py/issues/2624",
            "wrong response",
            version("redis-4.5.5"),
            "{at: 10s, for: 5s, latency: {from: db, to: app, add: 1700ms}}",
        ),
        Bug(
            "psycopg-509",
            "psycopg/psycopg/issues/509",
            STUCK,
            version("psycopg-pool-3.1.7"),
            "{at: 10s, for: 10s, pause: db}",
        ),
        Bug("redis-py-977", "redis/redis-py/issues/977", DUPLICATE, version("redis-3.5.3"), LOST_PUSH),
        Bug("redis-py-1305", "redis/redis-py/issues/1305", STUCK, variable("SOCKET_TIMEOUT='10'"), FORGET),
        Bug(
            "node-postgres-1707",
            "brianc/node-postgres/issues/1707",
            "app ended.*(Connection terminated|terminating connection|ECONNRESET|Unhandled)",
            variable("ERROR_LISTENER='yes'"),
            CRASH,
        ),
        Bug(
            "node-postgres-2973",
            "brianc/node-postgres/issues/2973",
            STUCK,
            variable("QUERY_TIMEOUT='5000'"),
            "{every: 2s, between: [10s, 22s], one_of: [{forget: {nodes: app}}]}",
        ),
        Bug(
            "celery-8030",
            "celery/celery/issues/8030",
            STUCK,
            version("celery-5.5.3"),
            "{every: 1s..6s, between: [3s, 60s], one_of: [{crash: db, for: 500ms}]}",
            "90s",
        ),
        Bug(
            "magistrala-1681",
            "absmach/magistrala/pull/1686",
            STUCK,
            variable("RECONNECT_FOREVER='yes'"),
            "{at: 10s, for: 150s, crash: broker}",
            "3m",
        ),
        Bug(
            "moby-31208",
            "moby/moby/issues/31208",
            STUCK,
            "cluster.server.sysctls={net.ipv4.tcp_keepalive_time: 10, net.ipv4.tcp_keepalive_intvl: 5}",
            FORGET,
        ),
        Bug(
            "dify-40448",
            "langgenius/dify/issues/40448",
            "service-recovers.*proxy",
            'cluster.server.files={server.conf: "listen 8000; resolver 127.0.0.11 valid=30s ipv6=off;'
            ' location / { set $api api:8000; proxy_pass http://$api; }"}',
            "{at: 10s, for: 5s, new_address: api}",
        ),
    ],
    "held-out": [
        Bug("go-36026", "golang/go/issues/36026", STUCK, variable("READ_IDLE_TIMEOUT=10s"), FORGET),
        Bug(
            "pq-939",
            "lib/pq/issues/939",
            DUPLICATE,
            variable("TRANSACTIONS='yes'"),
            "{at: 10s, for: 2s, disk: {nodes: db, stall: true}}, {at: 11900ms, for: 100ms, crash: db},"
            " {at: 11800ms, for: 200ms, latency: {from: db, to: clients, add: 3s}}",
        ),
        Bug("redis-rb-668", "redis/redis-rb/issues/668", DUPLICATE, variable("RECONNECT_ATTEMPTS='0'"), LOST_PUSH),
        Bug("rq-998", "rq/rq/issues/998", "app ended.*ConnectionError", version("rq-1.8.0"), CRASH),
        Bug("rq-1836", "rq/rq/issues/1836", "eventually", version("rq-2.0.0"), CRASH),
        Bug("redis-py-3034", "redis/redis-py/issues/3034", STUCK, version("redis-5.0.2"), CRASH),
        Bug(
            "apscheduler-1132",
            "agronholm/apscheduler/pull/1132",
            STUCK,
            version("apscheduler-3.11.4"),
            "{at: 10s, for: 5s, lose_response: {nodes: db, request: HEXISTS}}",
        ),
        Bug("dramatiq-207", "Bogdanp/dramatiq/issues/207", STUCK, version("dramatiq-1.6.0"), CRASH),
        Bug("ws-759", "websockets/ws/issues/759", STUCK, variable("HEARTBEAT='yes'"), FORGET),
        Bug(
            "pgbouncer-138",
            "pgbouncer/pgbouncer/issues/138",
            STUCK,
            variable("TCP_USER_TIMEOUT='20000'"),
            "{at: 10s, forget: {nodes: app, port: 5432}}",
        ),
        Bug(
            "opnsense-1787",
            "opnsense/plugins/issues/1787",
            "proxy ended.*(resolve|initialize server)",
            variable("INIT_ADDR=last,libc,none"),
            "{at: 10s, for: 10s, dns: {nodes: proxy, lookups: fail}}, {at: 11s, for: 1s, crash: proxy}",
        ),
    ],
}


def install_python_package(directory):
    name, number = directory.rsplit("-", 1)
    requirements = [f"{name}=={number}", *COMPANIONS.get(directory, COMPANIONS.get(name, []))]
    pip = [sys.executable, "-m", "pip", "--python", PYTHON, "install", "--quiet", "--no-compile"]
    subprocess.run([*pip, "--root-user-action=ignore", "--target", PREFIX / directory, *requirements], check=True)
    # Nodes cannot write bytecode, and would compile the package at each start.
    compile_all = [PYTHON, "-m", "compileall", "-qq", "--invalidation-mode=unchecked-hash", PREFIX / directory]
    subprocess.run(compile_all)


def install(bugs):
    subprocess.run([sys.executable, scenarios.__file__, "install", *(bug.scenario for bug in bugs)], check=True)
    PREFIX.mkdir(exist_ok=True)
    text = " ".join(f"{bug.scenario.read_text()} {bug.fix}" for bug in bugs)
    for path in sorted(set(re.findall(rf"{PREFIX}/(bin/\w+|[\w.-]+)", text))):
        if path.startswith("bin/"):
            source = SERVICES / "programs" / f"{path.removeprefix('bin/')}.go"
            environment = os.environ | {"GO111MODULE": "off", "GOPATH": "/usr/share/gocode", "CGO_ENABLED": "0"}
            subprocess.run(["go", "build", "-trimpath", "-o", PREFIX / path, source], env=environment, check=True)
        elif (PREFIX / path).exists():
            continue
        elif path == "node":
            with tempfile.TemporaryDirectory() as scratch:
                subprocess.run(["apt-get", "download", "-qq", *NODE_PACKAGES], cwd=scratch, check=True)
                for package in pathlib.Path(scratch).glob("*.deb"):
                    subprocess.run(["dpkg", "--extract", package, PREFIX / path], check=True)
        else:
            install_python_package(path)


def run(scenario, *settings):
    """Returns the exit code of a run, and its output joined into one line."""
    command = [arguments.faultline, "run", scenario, "--artifacts=none", "--no-diagnosis", "--quiet"]
    done = subprocess.run(command + [f"--set={each}" for each in settings], capture_output=True, text=True)
    assert done.returncode in (0, 1, 2), done.stderr
    return done.returncode, " ".join(done.stdout.split())


def check_scenario(bug):
    """Prints whether the scenario, its faults and its fix behave as expected, and returns that."""
    faults = [f"duration={bug.duration}", f"faults=[{bug.faults}]"]
    for label, settings, expected in ("baseline", [], 0), ("faults", faults, 1), ("fix", [*faults, bug.fix], 0):
        code, text = run(bug.scenario, *settings)
        if code != expected or (code == 1 and not re.search(bug.symptom, text)):
            print(f"✗ {bug.name}: {label}: exit code {code}: {text}", flush=True)
            return False
    print(f"✓ {bug.name}", flush=True)
    return True


def first_failure(command, store, symptom):
    """Hunts until a run shows the symptom or the time is over. Returns the runs, the CPU seconds, and the failure or None."""
    runs, seconds_in_runs, seconds, failure = 0, 0, 0, None
    with subprocess.Popen(
        [*command, "--for=24h", "--no-report"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ) as process:
        while not failure and seconds < arguments.seconds:
            time.sleep(0.2)
            has_exited = process.poll() is not None
            for _, verdict, cpu_ns, sentence, _ in scoreboard.stored_runs(store, runs):
                runs += 1
                seconds_in_runs += cpu_ns / 1e9
                if verdict == "violation" and re.search(symptom, sentence):
                    failure = sentence
                    break
            if has_exited:
                sys.exit(f"error: the hunt exited with {process.returncode}: {' '.join(map(str, command))}")
            seconds = seconds_in_runs + scoreboard.cpu_seconds(process)
        process.send_signal(signal.SIGINT)
    return runs, seconds, failure if seconds <= arguments.seconds else None


def hunt(bug):
    """Prints a table row for one hunt. Returns whether it found the bug."""
    out = arguments.out / bug.name
    shutil.rmtree(out, ignore_errors=True)
    command = [arguments.faultline, "hunt", bug.scenario, f"--seed={arguments.seed}", "--jobs=1", f"--out={out}"]
    runs, seconds, failure = first_failure(command, out / "results.sqlite", bug.symptom)
    if not failure:
        result = "missed"
    else:
        subprocess.run([*command, "--runs=0", f"--shrink={arguments.shrink}"], capture_output=True)
        # The comment of a finding describes its failure.
        findings = [path for path in sorted(out.glob("finding-*.yaml")) if re.search(bug.symptom, path.read_text())]
        code, text = run((findings or [out / "finding-1.yaml"])[0], bug.fix, "finding.seeds=1")
        result = "found" if code == 0 else f"the fix exits with {code}: {text}"
    print(f"| [{bug.name}](https://github.com/{bug.report}) | {runs} | {seconds:.0f} | {result} |", flush=True)
    return result == "found"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=["install", "scenarios", "hunts"])
    parser.add_argument("names", nargs="*", metavar="name", help=f"a bug, or one of the sets {', '.join(SETS)}")
    parser.add_argument("--faultline", default=".build/release/faultline", help="the executable")
    parser.add_argument("--seconds", type=float, default=120, help="CPU time limit per hunt")
    parser.add_argument("--seed", type=int, default=1, help="the seed of the hunts")
    parser.add_argument("--shrink", default="5s", help="time limit for shrinking a finding")
    parser.add_argument("--out", type=pathlib.Path, default="results/hunts/services", help="output directory")
    arguments = parser.parse_intermixed_args()
    names = set(arguments.names or SETS)
    if unknown := names - {*SETS, *(bug.name for bugs in SETS.values() for bug in bugs)}:
        parser.error(f"found {min(unknown)}; expected a set, or a bug in results/detection.md")
    chosen = [bug for name, bugs in SETS.items() for bug in bugs if names & {name, bug.name}]
    if arguments.action == "install":
        install(chosen)
    elif arguments.action == "scenarios":
        sys.exit(not all([check_scenario(bug) for bug in chosen]))
    else:
        found = sum(hunt(bug) for bug in chosen)
        print(f"\nHunts found {found} of {len(chosen)} bugs.")
