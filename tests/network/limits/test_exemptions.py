"""Settings that exempt a service from a limit, or raise its need, next to the plain case."""

from __future__ import annotations

import pytest

from netsim.network.limits import check_limits
from tests.network.limits.edges import ONE_NODE, amounts, build, find, managers, used

USERS = "load: {users: {from: outside, to: 'web:80', rate: 9/s}}\n"


def call_api(call: str, api: str, more: str = "") -> str:
    web = f"web: {{ports: ['80:80'], calls: [{{to: api, {call}}}]}}"
    return f"{ONE_NODE}services: {{{web}, api: {{replicas: 5, {api}}}}}\n{USERS}{more}"


@pytest.mark.parametrize(
    ("call", "api", "expected"),
    [
        ("connection: {streams: 9, balance: round_robin}", "", [(5, 1, "risk")]),
        ("connection: {streams: 9, balance: round_robin}", "endpoint_mode: dnsrr", []),
    ],
)
def test_channel_covers_all_tasks_only_if_it_sees_them(
    call: str, api: str, expected: list[tuple[int, int, str]]
) -> None:
    assert amounts(call_api(call, api), "uneven-balancing") == expected


@pytest.mark.parametrize(
    ("api", "more", "expected"),
    [
        ("", "", []),  # A VIP has one record.
        ("endpoint_mode: dnsrr", "", [5]),
        ("endpoint_mode: dnsrr", "operations: [{at: 1s, scale: {api: 7}}]", [7]),
        ("endpoint_mode: dnsrr", "operations: [{at: 1s, update: {api: {replicas: 6}}}]", [6]),
        ("endpoint_mode: dnsrr, autoscale: {target: {requests: 9/s}, min: 2, max: 8}", "", [8]),
    ],
)
def test_dns_answer_must_hold_the_most_tasks_that_a_service_can_have(
    api: str, more: str, expected: list[int]
) -> None:
    assert used(call_api("dns: {max_answer_size: 512B}", api, more), "dns-answer") == expected


@pytest.mark.parametrize(("backend", "count"), [("iptables", 1), ("nftables", 0)])
def test_only_ipvs_forgets_a_connection_that_waits_for_20_minutes(backend: str, count: int) -> None:
    swarm = f"swarm: {{engine: '29.10', firewall_backend: {backend}}}"

    limits = find(call_api("connection: new", "work: {io_wait: 20m}", swarm), "ipvs-idle")

    assert [each.where for each in limits] == ["web -> api"] * count


@pytest.mark.parametrize(("keys", "count"), [("", 1), ("image: {job_duration: 1m}", 0)])
def test_drains_use_up_the_restarts_only_of_a_task_that_keeps_running(
    keys: str, count: int
) -> None:
    services = f"services: {{web: {{restart_policy: {{max_attempts: 2}}, {keys}}}}}"

    assert len(find(managers(3) + services, "restart-attempts")) == count


@pytest.mark.parametrize(("mode", "count"), [("global", 1), ("global-job", 0)])
def test_job_needs_no_room_for_a_start_first_update(mode: str, count: int) -> None:
    keys = "resources: {reservations: {cpus: 3}}, update_config: {order: start-first}"
    services = f"services: {{web: {{mode: {mode}, image: {{job_duration: 1m}}, {keys}}}}}"

    assert len(find(managers(2, "cores: 4") + services, "update-stuck")) == count


@pytest.mark.parametrize(("second_node", "count"), [("m-1", 1), ("m-2", 0)])
def test_members_on_one_node_fail_together_although_the_voters_keep_their_quorum(
    second_node: str, count: int
) -> None:
    text = f"""services:
  a: {{placement: {{constraints: [node.hostname == m-1]}}}}
  b: {{placement: {{constraints: [node.hostname == {second_node}]}}}}
  voter: {{mode: global}}
replica_sets: {{db: {{members: [a, b], voters: [voter], failover: 5s}}}}
"""

    assert len(find(managers(3) + text, "single-point.replica-set")) == count


@pytest.mark.parametrize(("keys", "count"), [("", 1), ("discovery: 5s", 0)])
def test_proxy_that_discovers_the_tasks_has_a_channel_to_each(keys: str, count: int) -> None:
    text = call_api(f"connection: {{streams: 9}}, {keys}", "").replace("to: api", "to: tasks.api")

    assert len(find(text, "uneven-balancing")) == count


def test_global_update_is_stuck_if_any_one_node_lacks_room() -> None:
    text = """nodes: {big: {role: manager, cores: 8}, small: {cores: 4}}
services:
  web: {mode: global, resources: {reservations: {cpus: 3}}, update_config: {order: start-first}}
"""

    assert amounts(text, "update-stuck") == [(3, 2, "exceeded")]


@pytest.mark.parametrize(("members", "count"), [("", 2), ("members: [a, b]", 0)])
def test_member_of_a_replica_set_may_be_pinned_to_its_node(members: str, count: int) -> None:
    pinned = "{replicas: 2, placement: {constraints: [node.hostname == m-%d]}}"
    text = f"{managers(3)}services: {{a: {pinned % 1}, b: {pinned % 2}}}\n"
    text += members and f"replica_sets: {{db: {{{members}, failover: 5s}}}}"

    limits = [each for each in check_limits(build(text)) if each.path.startswith("services.")]

    assert len({each.path.split(".")[1] for each in limits if "single-point" in each.id}) == count


def test_sessions_count_only_against_the_limit_of_their_own_server() -> None:
    text = """services:
  chat: {ports: ['80:80'], work: {connections: 500}}
  feed: {ports: ['81:80'], work: {connections: 500}}
load:
  talk: {from: outside, to: 'chat:80', sessions: 300}
  read: {from: outside, to: 'feed:81', sessions: 70}
"""

    assert sorted(used(ONE_NODE + text, "connections")) == [70, 300]


@pytest.mark.parametrize(
    ("keys", "count"), [("replicas: 2", 1), ("mode: replicated-job, image: {job_duration: 1m}", 0)]
)
def test_only_servers_are_at_risk_from_an_update_that_ignores_failures(
    keys: str, count: int
) -> None:
    update = "update_config: {order: start-first, failure_action: continue}"
    text = f"services: {{web: {{{keys}, healthcheck: {{interval: 5s}}, {update}}}}}"

    assert len(find(ONE_NODE + text, "update-ignores-failures")) == count


@pytest.mark.parametrize(("route", "expected_s"), [("/report", [1200]), ("/page", [])])
def test_only_the_route_of_a_call_can_outlast_the_idle_timeout_of_ipvs(
    route: str, expected_s: list[int]
) -> None:
    routes = "routes: {/report: {work: {cpu: 0s, io_wait: 20m}}, /page: {}}"

    assert used(call_api(f"connection: new, route: {route}", routes), "ipvs-idle") == expected_s


def test_job_needs_no_new_address_when_its_node_fails() -> None:
    """The gateway, two load balancers, two VIPs and six tasks have one. web needs two more."""
    text = """nodes: {m: {role: manager}, w: {}}
networks: {net: {subnet: 10.9.0.0/28}}
services:
  web: {replicas: 4, networks: [net]}
  job: {mode: replicated-job, replicas: 2, image: {job_duration: 1h}, networks: [net]}
faults: [{at: 1s, crash: w-1}]
"""

    assert used(text, "addresses.lost") == [11 + 2]


@pytest.mark.parametrize(("first", "status"), [("", "exceeded"), (", for: 30s", "risk")])
def test_addresses_certainly_run_out_only_if_no_failed_node_returns(
    first: str, status: str
) -> None:
    """The gateway, three load balancers, the VIP and six tasks have one, and four are lost."""
    text = f"""nodes: {{m: {{role: manager}}, w: {{count: 2}}}}
networks: {{net: {{subnet: 10.9.0.0/28}}}}
services: {{web: {{replicas: 6, networks: [net]}}}}
faults: [{{at: 1s, crash: w-1{first}}}, {{at: 2s, crash: w-2}}]
"""

    assert amounts(text, "addresses.lost") == [(11 + 4, 14, status)]


def test_stranded_task_with_local_data_needs_a_copy_of_it_and_not_another_node() -> None:
    text = "services: {db: {storage: local, placement: {constraints: [node.hostname == m-2]}}}"

    (limit,) = find(managers(3) + text, "single-point.placement")

    assert limit.fix.code == "stack_fix.replicate_data"


def test_resolver_limit_points_to_the_workload_with_the_most_lookups() -> None:
    """Each new connection asks for an A and an AAAA record."""
    text = """services: {web: {}}
external: {pay: {}}
load:
  few: {from: web, to: pay, rate: 3/s, connection: new}
  many: {from: web, to: pay, rate: 40/s, connection: new}
"""

    (limit,) = find(managers(1, "resolver: {qps: 50}") + text, "dns-rate")

    assert (limit.used, limit.max, limit.path) == (2 * 43, 50, "load.many")


def test_macvlan_network_has_no_bridge_whose_ports_could_run_out() -> None:
    text = """nodes: {m: {}}
networks: {lan: {driver: macvlan, parent: eth0}, local: {driver: bridge}}
containers: {a: {node: m-1, count: 3, networks: [lan]}, b: {node: m-1, count: 2, networks: [local]}}
"""

    assert [(x.where, x.used) for x in find(text, "bridge-ports")] == [("local on m-1", 2)]
