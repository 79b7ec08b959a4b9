"""Settings that exempt a service from a limit, or raise its need, next to the plain case."""

from __future__ import annotations

import pytest

from tests.network.limits.edges import ONE_NODE, amounts, find, managers, used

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
