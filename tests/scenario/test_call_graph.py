"""Targets resolve to endpoints, and request counts follow the calls."""

from __future__ import annotations

import pytest

from netsim.analysis.loading import loads
from netsim.scenario.call_graph import count_requests_by_endpoint, resolve_target_to_endpoint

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
    calls: [{to: api, count: 2}, {to: db}]
  api:
    networks: [shop]
    calls: [{to: tasks.db, count: 3}]
  db: {networks: [shop]}
load:
  users: {from: outside, to: "web:80", rate: 1/s}
"""


@pytest.mark.parametrize(
    ("target", "endpoint"),
    [
        ("web", "web"),
        ("web:80", "web"),
        ("tasks.db", "db"),
        ("web.2", "web"),
        ("outside", "outside"),
        ("node-1", "node-1"),
    ],
)
def test_target_resolves_to_endpoint(target: str, endpoint: str) -> None:
    assert resolve_target_to_endpoint(loads(TEXT), target) == endpoint


@pytest.mark.parametrize(
    ("target", "counts"),
    [
        ("web:80", [("web", 1), ("api", 2), ("db", 1 + 2 * 3)]),
        ("tasks.db", [("db", 1)]),
        ("outside", []),
    ],
)
def test_request_counts_multiply_along_calls_with_callers_first(
    target: str, counts: list[tuple[str, int]]
) -> None:
    assert list(count_requests_by_endpoint(loads(TEXT), target).items()) == counts
