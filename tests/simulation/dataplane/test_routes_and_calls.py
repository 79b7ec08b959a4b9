"""Tests application routes, call shares, asynchronous calls and call cycles against arithmetic."""

from __future__ import annotations

import math
from pathlib import Path

import pytest

from netsim.analysis.inputs.loading import loads
from netsim.results.records.run_record import RunRecord
from netsim.scenario.fan_out import get_endpoint_fan_out
from netsim.scenario.problems import ScenarioError
from tests.helpers import load_scenario_text, simulate_with_log

CLUSTER = """
netsim: 1
duration: 20s
warmup: 1s
nodes: {node: {role: manager, cores: 16, count: 2, profile: zero.yaml}}
networks: {net: {driver: overlay}}
"""
SHOP = """
services:
  web:
    networks: [net]
    ports: ["80:80"]
    routes:
      /: {share: 80%, work: {io_wait: 1ms}, calls: [{to: api}]}
      /search: {work: {io_wait: 20ms}, calls: [{to: db, share: 10%}]}
  api: {networks: [net], calls: [{to: mailer, wait: false, count: 2, connection: {pool: 1000}}]}
  mailer: {networks: [net], work: {io_wait: 300ms}}
  db: {networks: [net]}
load:
  users: {from: outside, to: "web:80", rate: 500/s}
  found: {from: outside, to: "web:80/search", rate: 100/s}
"""


def count_served(record: RunRecord, service: str) -> int:
    return sum(
        resource.served
        for name, resource in record.resources.items()
        if name.startswith(f"{service}.") and resource.kind == "workers"
    )


def is_near_poisson_mean(count: float, mean: float) -> bool:
    """Return whether a Poisson count is within four standard deviations of its mean."""
    return abs(count - mean) < 4 * math.sqrt(mean)


@pytest.mark.slow
def test_requests_follow_route_shares_and_do_not_wait_for_async_calls(tmp_path: Path) -> None:
    record = simulate_with_log(load_scenario_text(CLUSTER + SHOP, tmp_path))
    users = record.workloads["users"]
    searches = record.workloads["found"]
    requests_by_route = {
        route: len(route_record.log.start_ps) for route, route_record in users.routes.items()
    }
    assert list(requests_by_route) == ["/", "/search"]
    assert sum(requests_by_route.values()) == len(users.log.start_ps)
    assert (
        sum(route_record.completed_in_measured_period for route_record in users.routes.values())
        == users.completed_in_measured_period
    )
    assert is_near_poisson_mean(requests_by_route["/search"], 0.2 * 500 * 20)
    # The tolerance covers the calls that are still in flight at the end.
    assert count_served(record, "mailer") == pytest.approx(
        2 * count_served(record, "api"), abs=2 * 300
    )
    assert is_near_poisson_mean(
        count_served(record, "db"),
        0.1 * (requests_by_route["/search"] + len(searches.log.start_ps)) * 21 / 20,
    )
    for route, min_s, max_s in (("/", 0.001, 0.003), ("/search", 0.02, 0.022)):
        log = users.routes[route].log
        # Subtract two external round trips. The mailer's 300 ms must not appear.
        latency_s = (log.finish_ps - log.start_ps).mean() / 1e12 - 0.04
        assert min_s < latency_s < max_s


@pytest.mark.slow
def test_route_choice_is_independent_of_work_and_other_calls(tmp_path: Path) -> None:
    """Random draws are keyed by name, so other work or another call does not change the routes."""
    before = simulate_with_log(
        load_scenario_text(CLUSTER.replace("20s", "2s") + SHOP, tmp_path)
    ).workloads["users"]
    changed = SHOP.replace("io_wait: 20ms", "io_wait: 1ms").replace(
        "{to: api}", "{to: api}, {to: db, share: 50%}"
    )
    after = simulate_with_log(
        load_scenario_text(CLUSTER.replace("20s", "2s") + changed, tmp_path)
    ).workloads["users"]
    for route in before.routes:
        assert (
            before.routes[route].log.start_ps.tolist() == after.routes[route].log.start_ps.tolist()
        )


CALL_CYCLE = """
services:
  a: {networks: [net], ports: ["80:80"], calls: [{to: b, share: %s}]}
  b: {networks: [net], calls: [{to: a%s}]}
load: {users: {from: outside, to: "a:80", rate: 200/s}}
"""


@pytest.mark.slow
def test_call_cycle_with_share_below_one_converges(tmp_path: Path) -> None:
    scenario = load_scenario_text(CLUSTER + CALL_CYCLE % ("50%", ""), tmp_path)
    # The visits to a form the series 1 + 1/2 + 1/4 + ...
    assert get_endpoint_fan_out(scenario, "a").requests_by_endpoint == pytest.approx(
        {"a": 2, "b": 1}
    )
    record = simulate_with_log(scenario)
    assert count_served(record, "a") == pytest.approx(2 * 200 * 21, rel=0.05)
    assert count_served(record, "b") == pytest.approx(200 * 21, rel=0.06)


def test_async_call_cycle_is_accepted_and_marked_endless() -> None:
    assert get_endpoint_fan_out(
        loads(CLUSTER + CALL_CYCLE % ("100%", ", wait: false")), "a"
    ).is_endless


@pytest.mark.parametrize(("share", "options"), [("100%", ""), ("50%", ", count: 3")])
def test_blocking_call_cycle_that_never_ends_is_rejected(share: str, options: str) -> None:
    with pytest.raises(ScenarioError) as error:
        loads(CLUSTER.replace("zero.yaml", "stock") + CALL_CYCLE % (share, options))
    assert [problem.code for problem in error.value.problems] == ["CALL_CYCLE"]


@pytest.mark.parametrize(
    ("old", "new", "code", "path"),
    [
        ("80%", "90%, calls: []}\n      /more: {share: 20%", "BAD_VALUE", "services.web.routes"),
        ("web:80/search", "web:80/missing", "UNKNOWN_ROUTE", "load.found.to"),
        (
            "{to: db, share",
            "{to: db/x, share",
            "UNKNOWN_ROUTE",
            "services.web.routes./search.calls[0].to",
        ),
        ("/search: {work", "search: {work", "BAD_NAME", "services.web.routes.search"),
        (
            "{to: db, share",
            "{to: db/x, route: /x, share",
            "BAD_VALUE",
            "services.web.routes./search.calls[0].to",
        ),
    ],
)
def test_invalid_route_is_reported_with_code_and_path(
    old: str, new: str, code: str, path: str
) -> None:
    with pytest.raises(ScenarioError) as error:
        loads(CLUSTER + SHOP.replace(old, new))
    assert (code, path) in [(problem.code, problem.path) for problem in error.value.problems]
