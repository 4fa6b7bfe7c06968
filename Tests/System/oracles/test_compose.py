"""Compares Faultline with the Compose Specification's keys, and with how `docker compose config` merges files.

The second requires Docker Compose v2 or later as `docker-compose`, but no Docker engine.
"""

import copy
import json
import shutil
import subprocess
from pathlib import Path

import pytest
from ruamel.yaml import YAML
from support import faultline

pytestmark = pytest.mark.integrations
FILES = {
    ".env": "SHARED=main\n",
    "compose.yaml": """
include:
  - part/compose.yaml
  - {path: [other/first.yaml, other/second.yaml], project_directory: part, env_file: other/values}
services:
  base:
    image: base
    command: [one, two]
    entrypoint: start
    user: first
    environment: [A=1, B=2, C=3]
    volumes: ["./x:/x", "./kept:/kept:ro", "data:/data"]
    ports: ["80:80"]
    tmpfs: /t
    secrets: [first]
    healthcheck: {test: [CMD, old], timeout: 1s}
    depends_on: {plain: {condition: service_healthy}, included: {condition: service_healthy}}
  plain: {image: plain, environment: {A: 1, B: 2}, ports: ["1:1"], working_dir: /w, secrets: [first]}
  child: {extends: plain, environment: {B: !reset null, C: 3}, ports: !reset [], secrets: [second]}
  grandchild: {extends: child, environment: !override {D: 4}, working_dir: null}
  distant: {extends: {file: other/library.yaml, service: template}, volumes: ["./own:/own"], command: null}
  removed: {image: removed}
  included: {environment: {LOCAL: 1}}
volumes: {data: }
secrets: {first: {file: first}, second: {file: second}}
""",
    "compose.override.yaml": """
services:
  base:
    command: three
    entrypoint: !reset null
    environment: {A: null, B: !reset null, C: 5}
    volumes: [{type: bind, source: ./y, target: /x, read_only: true}, "./new:/new"]
    ports: ["80:80", "81:80"]
    tmpfs: [/u]
    secrets: [{source: second, target: /run/secrets/first}]
    healthcheck: {test: [CMD, new]}
    depends_on: [plain]
  plain: {environment: {A: !reset null, LATE: 1}, ports: !override ["2:2"]}
  removed: !reset null
""",
    "other/production.yaml": """
services:
  base: {image: production, volumes: ["./z:/data"], env_file: other/values}
  plain: !override {image: replaced}
""",
    "other/library.yaml": "services: {template: {image: template, command: run, volumes: ['./t:/t']}}",
    "other/first.yaml": "services: {pair: {image: 'pair:${OWN}', volumes: ['./p:/p']}}",
    "other/second.yaml": "services: {pair: {user: second}}",
    "other/values": "OWN=other\n",
    "part/.env": "SHARED=part\nOWN=part\n",
    "part/compose.yaml": "services: {included: {image: '${SHARED}:${OWN}', volumes: ['./i:/i']}}",
}
CONDITIONS = {"service_started": "started", "service_healthy": "ready"}


def expected_server(service, project):
    """Translates a service that Docker has normalized."""
    volumes = [
        f"{mount['source']}:{mount['target']}{':ro' * mount.get('read_only', False)}"
        for mount in service.get("volumes", [])
    ]
    volumes += [
        f"{project['secrets'][use['source']]['file']}:{use['target']}:ro" for use in service.get("secrets", [])
    ]
    return {
        "image": service["image"],
        "command": service["command"],
        "entrypoint": service["entrypoint"],
        "user": service.get("user"),
        "workdir": service.get("working_dir"),
        "environment": {name: value for name, value in service.get("environment", {}).items() if value is not None},
        "volumes": volumes,
        "tmpfs": service.get("tmpfs"),
        "ports": [f"{port['published']}:{port['target']}" for port in service.get("ports", [])],
        "health": service.get("healthcheck", {}).get("test", [])[1:],
        "depends_on": {
            name: CONDITIONS[terms["condition"]] for name, terms in service.get("depends_on", {}).items()
        },
    }


@pytest.mark.expected_skip
@pytest.mark.skipif(not shutil.which("docker-compose"), reason="Docker Compose is not installed")
@pytest.mark.parametrize(
    "files",
    [[], ["compose.yaml"], ["compose.yaml", "compose.override.yaml", "other/production.yaml"]],
    ids=["default", "single", "three"],
)
def test_merging_matches_docker(tmp_path, files):
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    command = ["docker-compose", *(f"--file={name}" for name in files), "config", "--format=json"]
    project = json.loads(subprocess.check_output(command, cwd=tmp_path))
    (tmp_path / "test.yaml").write_text(json.dumps({"compose": files}))
    done = faultline("validate", "--show", tmp_path / ("test.yaml" if files else "compose.yaml"))
    assert done.returncode == 0, done.stderr
    # Scenarios refer to the values in env files instead of containing them.
    scenario = YAML(typ="safe").load(done.stdout.replace("${env2:OWN}", "other"))

    servers = {node["name"]: node["server"] for node in scenario["cluster"]["nodes"]}
    assert servers.keys() == project["services"].keys()
    for name, service in project["services"].items():
        expected = expected_server(service, project)
        found = servers[name] | {"health": servers[name].get("health", {}).get("command")}
        assert {key: found.get(key) or None for key in expected} == {key: expected[key] or None for key in expected}


# Has each map that Faultline looks into. The keys below any other map are named together with it.
PROJECT = {
    "services": {
        "a": {
            "image": "a",
            "configs": [{"source": "c"}],
            "depends_on": {"b": {}},
            "deploy": {"restart_policy": {}},
            "env_file": [{"path": "values"}],
            "healthcheck": {"test": "true"},
            "networks": {"n": {}},
            "ports": [{"target": 80, "published": 81}],
            "secrets": [{"source": "s"}],
            "volumes": [{"source": "v", "target": "/v", "volume": {}}],
        },
        "b": {"image": "b", "networks": ["n"], "volumes": ["w:/w"]},
    },
    "configs": {"c": {"content": "text"}},
    "networks": {"n": {}},
    "secrets": {"s": {"file": "values"}},
    "volumes": {"v": {}, "w": {"name": "x"}},
}
# The values that make a difference where a word does not.
VALUES = {
    "models": {"m": {"model": "x"}},
    "networks": {"n": {"name": "x"}},
    "services.*.deploy.restart_policy": {"condition": "none"},
    "services.*.volumes[].volume": {"nocopy": True},
    "volumes": {"v": {"name": "x"}, "w": {"name": "x"}},
}
# These change nothing here: Docker ignores `version`, and `required` matters only if something is missing.
WITHOUT_EFFECT = {
    "version",
    "services.*.depends_on.*.required",
    "services.*.env_file[].required",
    "services.*.expose",
    "services.*.init",
    "services.*.labels",
}


def with_key(path):
    """Returns the project with a new value at the path, or None if it lacks the path's parent."""
    project = parent = copy.deepcopy(PROJECT)
    *parents, key = path.split(".")
    for part in parents:
        parent = next(iter(parent.values())) if part == "*" else parent.get(part.removesuffix("[]"))
        if parent is None:
            return None
        parent = parent[0] if part.endswith("[]") else parent
    parent[key] = VALUES.get(path, "x")
    return project


def test_no_key_of_the_specification_is_ignored_silently(tmp_path):
    def translate(project):
        (tmp_path / "compose.yaml").write_text(json.dumps(project))
        done = faultline("validate", "--show", tmp_path / "compose.yaml")
        return done.returncode, done.stdout, done.stderr

    (tmp_path / "values").write_text("A=1\n")
    original = translate(PROJECT)
    assert original[0] == 0, original
    assert "no effect" not in original[2]
    lines = Path(__file__).with_name("compose-keys.txt").read_text().splitlines()
    projects = {path: with_key(path) for path in lines if not path.startswith("#")}
    silent = {path for path, project in projects.items() if project and translate(project) == original}
    assert silent == WITHOUT_EFFECT
