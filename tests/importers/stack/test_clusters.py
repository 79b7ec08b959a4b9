"""The importer knows clusters of equals: peers are no calls, and lists of hosts are read whole."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import netsim
from netsim.importers.stack.addresses import find_hosts_and_ports_in_setting
from netsim.network.build import build_model
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.schema.root import Scenario
from netsim.simulation.run import simulate
from tests.helpers import REPO_ROOT, SECOND_PS

DATA = REPO_ROOT / "tests/data/stores"


def load(path: Path) -> Scenario:
    return netsim.load(path, netsim.Overrides(load_rps=10))


def load_services(tmp_path: Path, address: str, member: dict[str, object]) -> Scenario:
    api = {"image": "api", "ports": ["80:80"], "environment": {"STORE_HOSTS": address}}
    path = tmp_path / "stack.yml"
    path.write_text(json.dumps({"services": {"api": api, **dict.fromkeys("abc", member)}}))
    return load(path)


def test_list_of_urls_is_read_whole() -> None:
    found = find_hosts_and_ports_in_setting("nats://a:1,nats://u:p@b:2,nats://c:3", "NATS_URL")

    assert set(found) == {("a", 1), ("b", 2), ("c", 3)}


@pytest.mark.parametrize(
    ("software", "member"),
    [
        ("cassandra", {"image": "cassandra:5", "environment": {"CASSANDRA_SEEDS": "a,b"}}),
        (
            "kafka",
            {
                "image": "apache/kafka",
                "environment": {"KAFKA_CONTROLLER_QUORUM_VOTERS": "1@a:9093,2@b:9093,3@c:9093"},
            },
        ),
        ("nats", {"image": "nats", "command": "--routes nats://a:6222,nats://b:6222"}),
        ("galera", {"image": "mariadb", "command": "--wsrep-cluster-address=gcomm://a,b,c"}),
        ("redis-cluster", {"image": "redis", "command": "redis-server --cluster-enabled yes"}),
    ],
)
def test_peers_form_a_set_and_do_not_call_each_other(tmp_path, software, member) -> None:
    scenario = load_services(tmp_path, "a:1000,b:1000,c:1000", member)

    ((name, spec),) = scenario.replica_sets.items()
    calls = [(call.source, call.spec.to.replica_set) for call in get_call_graph(scenario).calls]
    assert (spec.software, spec.members, calls) == (software, ("a", "b", "c"), [("api", name)])


def test_client_that_learns_no_members_keeps_its_own_list(tmp_path: Path) -> None:
    member = {"image": "mariadb", "command": "--wsrep-cluster-address=gcomm://a,b,c"}

    (call,) = get_call_graph(load_services(tmp_path, "c:3306,b:3306", member)).calls

    assert call.spec.hosts == ("c", "b")


def test_proxy_keeps_its_backups_and_its_checks() -> None:
    (call,) = load(DATA / "galera.yml").services["haproxy"].calls

    assert (call.algorithm, call.hosts) == ("first", ("galera1", "galera2", "galera3"))
    assert (call.active_check.failures, call.active_check.closes_connections) == (3, True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("stack", "node", "measured_s", "failed_share"),
    [
        ("galera", "db1", 10.3, 1),
        ("redis-cluster", "db1", 20.4, 1 / 3),
        ("patroni", "db1", 28.8, 1),
        ("mongo-arbiter", "db2", 60, 1),  # Until the end, like the next.
        ("nats", "db1", 60, 1),
    ],
)
def test_crash_in_a_stack_gives_the_measured_outage(stack, node, measured_s, failed_share) -> None:
    settings = {
        "duration": "70s",
        "faults": [{"at": "10s", "crash": node}],
        "load.users.to": "app:8080",
        "load.users.timeout": "2s",
    }
    overrides = netsim.Overrides(load_rps=10, set=settings)
    scenario = netsim.load(DATA / f"{stack}.yml", overrides)

    log = simulate(scenario, build_model(scenario), 1, 0, keep_requests=True).workloads["users"].log

    outage_s = log.start_ps[log.outcome != 0].max() / SECOND_PS - 10
    is_in_outage = abs(log.start_ps / SECOND_PS - 10 - outage_s / 2) < outage_s / 2
    assert measured_s / 1.5 <= outage_s <= measured_s * 1.5  # The lab's rule.
    assert (log.outcome[is_in_outage] != 0).mean() == pytest.approx(failed_share, abs=0.1)
