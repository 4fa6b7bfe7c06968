"""Runs in the simulation of echo.yaml, with an unmodified toxiproxy-python."""

import socket
import time

import pytest
import requests
from toxiproxy import Toxiproxy
from toxiproxy.exceptions import InvalidToxic, ProxyExists


@pytest.fixture
def proxy():
    server = Toxiproxy()
    server.destroy_all()
    return server.create(name="echo", upstream="echo:7", listen="localhost:2007")


def connect():
    return socket.create_connection(("localhost", 2007), timeout=30)


def transfer(data):
    """Returns the chunks that come back, and the seconds until the last one or the end of the connection."""
    connection, chunks, start = connect(), [], time.monotonic()
    connection.sendall(data)
    while sum(map(len, chunks)) < len(data) and (chunk := connection.recv(1 << 20)):
        chunks.append(chunk)
    return chunks, round(time.monotonic() - start, 1)


def test_down_closes_connections_and_refuses_new_ones(proxy):
    old = connect()
    with proxy.down():
        assert old.recv(1) == b""
        with pytest.raises(ConnectionRefusedError):
            connect()
    assert transfer(b"hello") == ([b"hello"], 0)


def test_latencies_of_both_streams_add_up(proxy):
    proxy.add_toxic(type="latency", attributes={"latency": 1000})
    proxy.add_toxic(type="latency", stream="upstream", attributes={"latency": 500})
    assert transfer(b"hello") == ([b"hello"], 1.5)


def test_removing_latency_releases_the_delayed_data(proxy):
    proxy.add_toxic(name="slow", type="latency", attributes={"latency": 60000})
    connection = connect()
    connection.sendall(b"hello")
    time.sleep(1)
    proxy.destroy_toxic("slow")
    assert connection.recv(5) == b"hello"


def test_bandwidth(proxy):
    proxy.add_toxic(type="bandwidth", attributes={"rate": 10})
    chunks, seconds = transfer(b"x" * 30000)
    assert (sum(map(len, chunks)), seconds) == (30000, 3)


def test_timeout_drops_data_and_then_closes(proxy):
    proxy.add_toxic(type="timeout", attributes={"timeout": 2000})
    assert transfer(b"hello") == ([], 2)


def test_removing_a_timeout_closes_the_connection(proxy):
    connection = connect()
    proxy.add_toxic(name="stall", type="timeout", attributes={"timeout": 0})
    proxy.destroy_toxic("stall")
    assert connection.recv(1) == b""


def test_reset_peer(proxy):
    proxy.add_toxic(type="reset_peer", attributes={"timeout": 100})
    with pytest.raises(ConnectionResetError):
        transfer(b"hello")


def test_slow_close(proxy):
    proxy.add_toxic(type="slow_close", attributes={"delay": 3000})
    assert transfer(b"bye") == ([], 3)


def test_slicer(proxy):
    proxy.add_toxic(type="slicer", attributes={"average_size": 2, "delay": 100000})
    assert transfer(b"hello!") == ([b"he", b"ll", b"o!"], 0.2)


def test_limit_data(proxy):
    proxy.add_toxic(type="limit_data", attributes={"bytes": 3})
    assert transfer(b"hello") == ([b"hel"], 0)


def test_toxicity_selects_some_connections(proxy):
    proxy.add_toxic(type="limit_data", toxicity=0.5, attributes={"bytes": 0})
    assert 5 < sum(transfer(b"hello")[0] == [] for _ in range(40)) < 35


def test_the_upstream_may_be_a_published_port_or_down(proxy, faults):
    requests.patch("http://localhost:8474/proxies/echo", json={"upstream": "localhost:7007"}).raise_for_status()
    assert transfer(b"hello")[0] == [b"hello"]
    with faults.crash("echo"):
        assert connect().recv(1) == b""


def test_mistakes_are_rejected(proxy):
    with pytest.raises(InvalidToxic):
        proxy.add_toxic(type="lag")
    with pytest.raises(ProxyExists):
        Toxiproxy().create(name="echo", upstream="echo:7")
    taken = requests.post("http://localhost:8474/proxies", json={"name": "b", "upstream": "a:1", "listen": ":2007"})
    assert (taken.status_code, "address already in use" in taken.json()["error"]) == (500, True)
