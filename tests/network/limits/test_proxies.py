"""What a proxy cannot take: large messages, large DNS answers, and more tasks than slots."""

from __future__ import annotations

import pytest

from tests.network.limits.edges import ONE_NODE, amounts, find, row

SWARM = (
    ONE_NODE
    + """services:
  web: {software: nginx, ports: ['80:80'], calls: [{%s}]}
  api: {%s}
load:
  users: {from: outside, to: 'web:80', rate: 9/s, request_size: 2kB, response_size: 70kB}
  uploads: {from: outside, to: 'web:80', rate: 2/s, request_size: 30kB, response_size: 5kB}
"""
)


def test_largest_message_of_each_direction_must_fit() -> None:
    text = SWARM % ("to: api, max_request_size: 20kB, max_response_size: 200kB", "")

    request, response = find(text, "message-size")

    key = "services.web.calls[0].max_%s_size"
    assert row(request)[1:] == (30_000, 20_000, "exceeded", key % "request")
    assert row(response)[1:] == (70_000, 200_000, "ok", key % "response")
    assert (request.allows_start, response.load_share) == (True, 0)


@pytest.mark.parametrize(
    ("api", "expected"),
    [
        ("replicas: 31, autoscale: {target: {requests: 9/s}, max: 40}", (31, 30, "exceeded")),
        ("replicas: 30, autoscale: {target: {requests: 9/s}, max: 40}", (40, 30, "risk")),
    ],
)
def test_dns_answer_is_certain_to_overflow_only_with_the_planned_tasks(
    api: str, expected: tuple[int, int, str]
) -> None:
    """The header and the question take 27 of the 512 bytes, and each record takes 16."""
    text = SWARM % ("to: tasks.api, dns: {max_answer_size: 512B}", api)

    assert amounts(text, "dns-answer") == [expected]


@pytest.mark.parametrize(("replicas", "status"), [(4, "ok"), (5, "risk")])
def test_each_task_needs_a_slot(replicas: int, status: str) -> None:
    text = SWARM % ("to: tasks.api, discovery: 5s, max_backends: 4", f"replicas: {replicas}")

    assert amounts(text, "proxy-slots") == [(replicas, 4, status)]


def test_dns_answer_size_of_a_workload_is_checked_too():
    """On Docker 28.5.2, an answer of 4,096 B had 254 of the 270 records of `web`."""
    text = """nodes: {m: {role: manager, count: 3}}
networks: {net: {subnet: 10.9.0.0/22}}
services: {web: {replicas: 270, networks: [net], endpoint_mode: dnsrr}, probe: {networks: [net]}}
load: {test: {from: probe, to: web, rate: 1/s, dns: {max_answer_size: 4096B}}}
"""
    assert amounts(text, "dns-answer") == [(270, 254, "exceeded")]
