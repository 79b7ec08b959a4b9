"""Targets resolve to endpoints, and request counts follow the calls."""

from __future__ import annotations

import pytest

from netsim.analysis.loading import loads
from netsim.scenario.call_graph import resolve_target_to_endpoint
from netsim.scenario.fan_out import count_requests_by_endpoint
from netsim.scenario.schema.targets import Target
from tests.scenario.helpers import collect_codes_and_paths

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
    assert resolve_target_to_endpoint(loads(TEXT), Target.parse(target)) == endpoint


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
    assert list(count_requests_by_endpoint(loads(TEXT), Target.parse(target)).items()) == counts


def test_share_of_a_group_applies_to_its_calls() -> None:
    calls = "[{to: db}, {share: 25%, calls: [{to: api, share: 50%}, {to: db, count: 2}]}]"

    scenario = loads(TEXT, overrides={"services.web.calls": calls})

    counts = count_requests_by_endpoint(scenario, Target.parse("web:80"))
    assert counts == pytest.approx({"web": 1, "api": 0.125, "db": 1 + 0.125 * 3 + 0.5})


def test_cycle_through_a_group_ends_if_the_group_has_a_share() -> None:
    overrides = {"services.db.calls": "[{share: 10%, calls: [{to: web}]}]"}

    counts = count_requests_by_endpoint(loads(TEXT, overrides=overrides), Target.parse("web:80"))

    assert counts["web"] == pytest.approx(1 / (1 - 0.7))


@pytest.mark.parametrize(
    ("call", "code", "path"),
    [
        ("{calls: [{to: db}, {to: dbb}]}", "UNKNOWN_SERVICE", "calls[1].to"),
        ("{calls: [{to: db, timeuot: 1s}]}", "UNKNOWN_KEY", "calls[0].timeuot"),
        ("{calls: [{to: web}]}", "CALL_CYCLE", "calls[0].to"),
        ("{calls: [{to: db}], timeout: 1s}", "BAD_VALUE", "timeout"),
        ("{calls: []}", "BAD_VALUE", "calls"),
        ("{to: db, connection: {requests: 1, max_idle: 2}}", "BAD_VALUE", "connection.max_idle"),
    ],
)
def test_invalid_call_is_reported_at_its_key(call: str, code: str, path: str) -> None:
    problems = collect_codes_and_paths(TEXT, {"services.web.calls": f"[{call}]"})

    assert problems == [(code, f"services.web.calls[0].{path}")]
