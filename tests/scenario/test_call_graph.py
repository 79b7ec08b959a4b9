"""Who is meant by a target and how often who is asked, against arithmetic."""

from __future__ import annotations

import pytest

from netsim.analysis.loading import loads
from netsim.scenario.call_graph import count_requests_by_endpoint, resolve_endpoint

TEXT = """
netsim: 1
duration: 1s
nodes: {node: {count: 1, role: manager, cores: 2}}
networks: {shop: {driver: overlay}}
services:
  web:
    replicas: 2
    networks: [shop]
    ports: [{published: 80, target: 80}]
    calls: [{to: api, count: 2, request_size: 1KiB, response_size: 1KiB}, {to: db, request_size: 1KiB, response_size: 1KiB}]
  api:
    networks: [shop]
    calls: [{to: tasks.db, count: 3, request_size: 1KiB, response_size: 1KiB}]
  db: {networks: [shop]}
load:
  users: {from: outside, to: "web:80", rate: 1/s, request_size: 1KiB, response_size: 1KiB}
"""


@pytest.mark.parametrize(
    ("target", "party"),
    [
        ("web", "web"),
        ("web:80", "web"),
        ("tasks.db", "db"),
        ("web.2", "web"),
        ("outside", "outside"),
        ("node-1", "node-1"),
    ],
)
def test_party(target: str, party: str) -> None:
    assert resolve_endpoint(loads(TEXT), target) == party


def test_asked() -> None:
    scenario = loads(TEXT)
    assert count_requests_by_endpoint(scenario, "web:80") == {"web": 1, "api": 2, "db": 1 + 2 * 3}
    assert list(count_requests_by_endpoint(scenario, "web:80")) == ["web", "api", "db"]
    assert count_requests_by_endpoint(scenario, "tasks.db") == {"db": 1}
    assert count_requests_by_endpoint(scenario, "outside") == {}
