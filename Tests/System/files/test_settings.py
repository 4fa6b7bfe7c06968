"""A secret that the shell expands in `--set` reaches the server, but no file."""

import secrets

import pytest

pytestmark = pytest.mark.gate


@pytest.mark.parametrize(
    "command, setting",
    [
        ("run server.yaml --junit out/junit.xml", "--set cluster.server.environment.GIVEN=$API_TOKEN"),
        ("sweep server.yaml", '--set="cluster.server.environment={GIVEN: $API_TOKEN}"'),
    ],
)
def test_a_setting_stores_a_reference(project, monkeypatch, command, setting):
    token = secrets.token_hex(12)
    monkeypatch.setenv("API_TOKEN", token)
    project.write("server.sh", 'echo "got $GIVEN of length ${#GIVEN}"\nexit 1\n')
    done = project.run(f"{command} {setting} --jobs 1 --out out", exits=1)
    files = project.files("out")
    assert token not in done.stdout + done.stderr
    assert [name for name, content in files.items() if token.encode() in content] == []
    log = project.one("out/**/output.log")
    assert "got *** of length 24" in log.read_text()

    project.run(f"replay {log.parent}", exits=1)
    monkeypatch.delenv("API_TOKEN")
    project.rejects(f"replay {log.parent}", "API_TOKEN has no value")
