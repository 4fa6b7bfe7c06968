import time
from http.client import HTTPConnection


def request(method):
    connection = HTTPConnection("localhost", 8080)
    connection.request(method, "/orders")
    return connection.getresponse()


def count_orders():
    return int(request("GET").read())


def test_checkout_survives_a_partition(faults):
    with faults.partition("api", "db"):
        assert request("POST").status == 503
    time.sleep(300)  # virtual time
    assert request("POST").status == 201


def test_orders_survive_a_power_loss(faults):
    assert request("POST").status == 201
    before = count_orders()
    with faults.power_loss("db"):
        assert request("GET").status == 503
    assert count_orders() == before


def test_a_lost_response_orders_only_once(faults):
    before = count_orders()
    with faults.lose_response("db", request="RPUSH"):
        request("POST")
    assert count_orders() == before + 1
