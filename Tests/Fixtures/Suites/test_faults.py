"""Runs in the simulation of echo.yaml, and checks what each fault does to a connection."""

import socket
import time

import pytest
from faultline_faults import FaultError


def connect(port=7, host="echo"):
    return socket.create_connection((host, port), timeout=2)


def echo(connection, data=b"hello"):
    connection.sendall(data)
    return connection.recv(1000)


def read_until_reset(connection):
    data = b""
    with pytest.raises(ConnectionResetError):
        while chunk := connection.recv(1000):
            data += chunk
    return data


def test_a_published_port_is_on_localhost():
    connection = connect(7007, "localhost")
    assert echo(connection) == b"hello"
    assert connection.getpeername() == ("127.0.0.1", 7007)


def test_a_fault_that_the_test_leaves_active(faults):
    faults.crash("echo")
    faults.partition("echo")
    with pytest.raises(TimeoutError):
        connect()


def test_the_next_test_finds_the_server_ready():
    assert echo(connect()) == b"hello"


def test_latency(faults):
    connection = connect()
    with faults.latency("echo", 1.5):
        start = time.monotonic()
        echo(connection)
        assert time.monotonic() - start == pytest.approx(1.5, abs=0.05)


def test_stop_returns_when_the_server_is_down_and_ends_when_it_is_ready(faults):
    with faults.stop("echo"), pytest.raises(ConnectionRefusedError):
        connect()
    assert echo(connect()) == b"hello"


def test_an_instantaneous_fault_returns_when_the_server_is_ready(faults):
    faults.start({"restart": "echo"})
    assert echo(connect()) == b"hello"


def test_a_fault_with_a_duration_ends_by_itself(faults):
    faults.start({"pause": "echo", "for": "1s"})
    assert echo(connect()) == b"hello"


@pytest.mark.parametrize("reset, error", [(False, TimeoutError), (True, ConnectionResetError)])
def test_forget_breaks_only_open_connections(faults, reset, error):
    old = connect()
    echo(old)
    faults.forget("echo", reset=reset)
    with pytest.raises(error):
        echo(old)
    assert echo(connect()) == b"hello"


def test_forget_with_idle_spares_connections_with_keepalive(faults):
    idle, kept = connect(), connect()
    kept.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    kept.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 20)
    with faults.forget("echo", idle="1m"):
        time.sleep(50)
        assert echo(idle) == b"hello"
        time.sleep(70)
        assert echo(kept) == b"hello"
        with pytest.raises(TimeoutError):
            echo(idle)


@pytest.mark.parametrize("reset, error", [(False, TimeoutError), (True, ConnectionRefusedError)])
def test_block_affects_one_port(faults, reset, error):
    with faults.block("echo", 7, reset=reset):
        assert echo(connect(8)) == b"hello"
        with pytest.raises(error):
            connect(7)
    assert echo(connect(7)) == b"hello"


def test_cut_counts_the_bytes_of_each_connection(faults):
    with faults.cut("echo", after=7):
        for connection in connect(), connect():
            assert echo(connection) == b"hello"
            connection.sendall(b"world")
            assert read_until_reset(connection) == b"wo"


def test_cut_of_requests_truncates_what_the_server_receives(faults):
    with faults.cut("echo", after=3, of="requests"), pytest.raises(ConnectionResetError):
        echo(connect())
    assert echo(connect(), b"last?") == b"hel"


def test_a_lost_response_follows_an_executed_request(faults):
    connection = connect()
    with faults.lose_response("echo", request="^pay"):
        assert echo(connection) == b"hello"
        with pytest.raises(ConnectionResetError):
            echo(connection, b"pay 5")
        assert echo(connect(), b"last?") == b"pay 5"
        assert echo(connect(), b"pay 6") == b"pay 6"


@pytest.mark.parametrize(
    "fault, message",
    [
        ({"crash": "ecko"}, "did you mean 'echo'"),
        ({"crush": "echo"}, "did you mean 'crash'"),
        ({"crash": "c1"}, "host of the tests"),
        ({"crash": "echo", "at": "1s"}, "remove 'at'"),
        ({"run": {"nodes": "echo", "command": "false"}, "for": "0s"}, "above 0"),
        ("crash", "expected a fault"),
    ],
)
def test_an_invalid_fault_raises_an_error(faults, fault, message):
    with pytest.raises(FaultError, match=message):
        faults.start(fault)


def test_a_lost_request_is_not_executed(faults):
    assert echo(connect(), b"before") == b"before"
    with faults.lose_request("echo", request="^lost"), pytest.raises(ConnectionResetError):
        echo(connect(), b"lost")
    assert echo(connect(), b"last?") == b"before"


def test_a_pattern_that_backtracks_without_end_does_not_hang(faults):
    with faults.lose_response("echo", request="(a+)+b"):
        assert echo(connect(), b"a" * 60 + b"!") == b"a" * 60 + b"!"


def test_a_node_returns_with_another_address(faults):
    old = socket.gethostbyname("echo")
    faults.new_address("echo").stop()
    new = socket.gethostbyname("echo")
    assert new != old
    assert socket.gethostbyaddr(new)[0] == "echo"
    assert echo(connect()) == echo(connect(7007, "localhost")) == b"hello"
    with pytest.raises(OSError, match="No route to host"):
        socket.create_connection((old, 7))


def test_a_stale_name_server_returns_the_old_address(faults):
    old = socket.gethostbyname("echo")
    with faults.dns("tests", "stale"):
        faults.new_address("echo").stop()
        assert socket.gethostbyname("echo") == old
    assert socket.gethostbyname("echo") != old


def test_lookups_fail_or_are_slow(faults):
    for lookups, code in (
        ("fail", socket.EAI_AGAIN),
        ("not_found", socket.EAI_NONAME),
        ("time_out", socket.EAI_AGAIN),
    ):
        with faults.dns("tests", lookups), pytest.raises(socket.gaierror) as error:
            connect()
        assert error.value.errno == code
    with faults.dns("tests", "slow", delay="2s"):
        start = time.monotonic()
        socket.gethostbyname("echo")
        assert 2 <= time.monotonic() - start < 2.1


def test_a_lost_response_can_look_like_an_orderly_close(faults):
    with faults.lose_response("echo", close=True):
        assert echo(connect(), b"executed") == b""
    assert echo(connect(), b"last?") == b"executed"


def test_requests_without_words_can_be_selected(faults):
    with faults.lose_response("echo", request=r"\A\z"):
        assert echo(connect(), b"prepare") == b"prepare"
        with pytest.raises(ConnectionResetError):
            echo(connect(), b"B\0\0\0\x0517")
