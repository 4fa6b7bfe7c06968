"""The built-in clients authenticate to real servers, and read from a replica."""

import json
import secrets

import pytest
from support import faultline, lines, run, succeed

pytestmark = pytest.mark.servers
WORKLOADS = "scenarios/servers/workloads"
PASSWORD = secrets.token_hex(8)
SHORT = ["faults=[]", "duration=2s", "workload={type: register, clients: 1, keys: 2, think: 100ms}"]
SHORT += ["expect=[linearizable]", "settle.within=10s"]
SENTINEL = f"""
    redis-server --protected-mode no --requirepass {PASSWORD} &
    printf 'requirepass other{PASSWORD}\\nsentinel monitor main %s 6379 1\\n' $(hostname -i) >sentinel.conf
    echo sentinel auth-pass main {PASSWORD} >>sentinel.conf
    exec redis-sentinel sentinel.conf
"""
USER = f"c.admin.command('createUser', 'app', pwd='{PASSWORD}', roles=['root'])"
# The scenario, the changes of its server, and the options with which the client is admitted.
STORES = {
    "nats user": ("nats", {"command": f"nats-server -js -sd /data --user app --pass {PASSWORD}"}, {"user": "app"}),
    "nats token": ("nats", {"command": f"nats-server -js -sd /data --auth {PASSWORD}"}, {}),
    "sentinel": (
        "nats",
        {"command": SENTINEL, "ready": {"port": 26379}, "client.builtin": "redis"},
        {"sentinel": "main", "sentinel_password": f"other{PASSWORD}"},
    ),
    "mongodb": (
        "mongodb",
        {
            "command": "mongod --dbpath /data --auth --bind_ip_all --wiredTigerCacheSizeGB 0.25 --quiet",
            "init": ["python3", "-c", f"import pymongo; c = pymongo.MongoClient(); {USER}"],
        },
        {"user": "app", "read_concern": "local"},
    ),
}


@pytest.fixture(scope="module", autouse=True)
def install():
    succeed("scripts/scenarios.py", "install", WORKLOADS)


@pytest.mark.parametrize("store", STORES)
def test_a_client_is_admitted_only_with_the_password(store):
    scenario, server, options = STORES[store]
    settings = [
        *SHORT,
        "cluster.nodes=1",
        *(f"cluster.server.{key}={json.dumps(value)}" for key, value in server.items()),
    ]
    for password, code in [(PASSWORD, 0), ("wrong", 2)]:
        account = f"cluster.server.client.options={json.dumps(options | {'password': password})}"
        arguments = [f"--set={setting}" for setting in [*settings, account]]
        done = faultline("run", f"{WORKLOADS}/{scenario}.yaml", "--artifacts=none", "--no-diagnosis", *arguments)
        assert done.returncode == code, done.stdout + done.stderr


@pytest.mark.parametrize(("options", "code"), [({"user": "app", "password": PASSWORD}, 0), ({}, 2)])
def test_zookeeper_admits_only_a_client_with_an_account(options, code):
    # The digest scheme takes any password as an identity, so there is no wrong one.
    flags = "-Dzookeeper.enforce.auth.enabled=true -Dzookeeper.enforce.auth.schemes=digest"
    server = {"environment": {"JAVA_TOOL_OPTIONS": flags}, "client.options": options}
    settings = [*SHORT, *(f"cluster.server.{key}={json.dumps(value)}" for key, value in server.items())]
    arguments = [f"--set={setting}" for setting in settings]
    done = faultline("run", f"{WORKLOADS}/zookeeper.yaml", "--artifacts=none", "--no-diagnosis", *arguments)
    assert done.returncode == code, done.stdout + done.stderr


def test_the_mysql_client_reads_from_a_read_only_server(tmp_path):
    statements = """
        create database test; create table test.faultline (k varchar(64) primary key, v text);
        create user app; grant all on test.* to app; set global read_only = on
    """
    server = {
        "setup": "mariadb-install-db --no-defaults --datadir=/data/db --skip-test-db --innodb-log-file-size=4M",
        "command": "mariadbd --no-defaults --datadir=/data/db --socket=/run/s --skip-name-resolve "
        "--innodb-log-file-size=4M --init-file=/data/init.sql",
        "files": {"init.sql": statements.replace(";", ";\n") + ";\n"},
        "client.options": {"user": "app"},
    }
    settings = [f"cluster.server.{key}={json.dumps(value)}" for key, value in server.items()]
    history = lines(run(tmp_path, f"{WORKLOADS}/mariadb", *SHORT, *settings) / "history.jsonl")
    outcomes = {(event["op"], event["type"]) for event in history if event["type"] != "invoke"}
    assert {("get", "ok"), ("put", "fail")} <= outcomes and ("get", "fail") not in outcomes
