"""Test runners as clients. Each runs a test that fails after a power loss if Redis does not sync."""

import pytest
from support import call, succeed
from test_images import scenario

pytestmark = pytest.mark.integrations
PYTHON = """
import time, redis

def test_value_stays():
    redis.Redis("n1").set("key", "value")
    time.sleep(3)
    assert redis.Redis("n1").get("key") == b"value", "the value is lost"
"""
GO = r"""
package store

import ("bufio"; "fmt"; "net"; "testing"; "time")

func ask(t *testing.T, command string) string {
	connection, err := net.Dial("tcp", "n1:6379")
	if err != nil { t.Fatal(err) }
	defer connection.Close()
	fmt.Fprintln(connection, command)
	line, _ := bufio.NewReader(connection).ReadString('\r')
	return line
}

func TestValueStays(t *testing.T) {
	ask(t, "set key value")
	time.Sleep(3 * time.Second)
	if ask(t, "exists key") != ":1\r" { t.Fatal("the value is lost") }
}
"""


@pytest.mark.parametrize(
    "command", ["pytest-3 -q -p no:cacheprovider /scenario/test_store.py", "/scenario/store.test"]
)
def test_the_exit_code_of_a_test_runner_is_the_verdict(tmp_path, command):
    (tmp_path / "test_store.py").write_text(PYTHON)
    (tmp_path / "store_test.go").write_text(GO)
    succeed("go", "test", "-c", "store_test.go", cwd=tmp_path)
    keys = {
        "workload": {"type": "test", "clients": 1, "think": "100ms"},
        "duration": "10s",
        "faults": [{"at": "2s", "for": "100ms", "power": "n1", "keeps": "nothing"}],
    }
    server = {
        "command": "redis-server --protected-mode no --appendonly yes --appendfsync always",
        "ready": {"port": 6379},
        "client": {"test": {"command": command}},
    }
    succeed(*scenario(tmp_path, server, **keys), "--twice")
    server["command"] += " --appendfsync no"
    failed = call(*scenario(tmp_path, server, **keys))
    assert failed.returncode == 1 and "the value is lost" in failed.stdout, failed.stdout
