"""Scenarios have the verdicts that they declare. `--repeat 2` also compares the digests in a perturbed environment."""

import pytest
import scenarios
from support import FAULTLINE, succeed

FIXTURES = "Tests/Fixtures/Scenarios"
WORKLOADS = "scenarios/servers/workloads"


def check(program, *arguments):
    succeed(scenarios.__file__, "check", program, *arguments)


@pytest.mark.gate
def test_failing_examples_fail():
    check(FAULTLINE, "scenarios/failing", "scenarios/papers/unsolved", "scenarios/servers/crashes/general.yaml")


@pytest.mark.servers
def test_real_servers_are_deterministic(executable):
    check(executable, "scenarios/servers", f"{FIXTURES}/servers", "--exact", "--repeat", 2)


@pytest.mark.servers
def test_upgrades_and_other_actions_are_deterministic(executable):
    check(executable, "scenarios/servers/operations", "--repeat", 2)


@pytest.mark.servers
def test_the_control_loop_heals_etcd_and_naive_loops_do_not():
    check(FAULTLINE, "scenarios/healing/etcd", f"{FIXTURES}/healing/etcd")


@pytest.mark.servers
def test_generic_workloads_find_the_bugs_of_etcd():
    check(FAULTLINE, f"{WORKLOADS}/etcd-lock.yaml", f"{WORKLOADS}/etcd-watch.yaml")


@pytest.mark.servers
@pytest.mark.parametrize(
    "arguments",
    [
        f"{WORKLOADS}/etcd-lock.yaml --set workload.type=fenced-lock",
        f"{WORKLOADS}/own-client.yaml --twice",
        f"{FIXTURES}/glomers",
    ],
)
def test_correct_programs_pass_their_workloads(arguments):
    succeed(FAULTLINE, "run", *arguments.split(), "--artifacts=none", "--quiet")


@pytest.mark.servers
@pytest.mark.parametrize("client", ["etcd", "nats", "postgres", "redis"])
def test_a_built_in_client_tells_failed_from_unknown_outcomes(client):
    succeed("python3", "Tests/System/servers/check_clients.py", FAULTLINE, client)
