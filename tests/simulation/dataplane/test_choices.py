"""Routes, shares of calls, calls that nobody waits for and circles, against arithmetic."""

from __future__ import annotations

import math
from pathlib import Path

import pytest

from netsim.analysis.loading import loads
from netsim.results.records.run_record import RunRecord
from netsim.scenario.call_graph import RequestFanOut, count_requests_by_endpoint
from netsim.scenario.problems import ScenarioError
from tests.helpers import load_scenario_text, simulate_with_log

HEAD = """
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


def served(record: RunRecord, service: str) -> int:
    return sum(
        s.served
        for name, s in record.resources.items()
        if name.startswith(f"{service}.") and s.kind == "workers"
    )


def close(found: float, mean: float) -> bool:
    """Within four standard deviations of a count of independent events."""
    return abs(found - mean) < 4 * math.sqrt(mean)


def test_routes_shares_and_calls_that_nobody_waits_for(tmp_path: Path) -> None:
    record = simulate_with_log(load_scenario_text(HEAD + SHOP, tmp_path))
    users, found = record.workloads["users"], record.workloads["found"]
    asked = {route: len(one.log.start_ps) for route, one in users.routes.items()}
    assert list(asked) == ["/", "/search"]
    assert sum(asked.values()) == len(users.log.start_ps)
    assert (
        sum(one.completed_in_period for one in users.routes.values()) == users.completed_in_period
    )
    assert close(asked["/search"], 0.2 * 500 * 20)
    assert served(record, "mailer") == pytest.approx(
        2 * served(record, "api"), abs=2 * 300
    )  # those under way at the end
    assert close(served(record, "db"), 0.1 * (asked["/search"] + len(found.log.start_ps)) * 21 / 20)
    for route, least_s, most_s in (("/", 0.001, 0.003), ("/search", 0.02, 0.022)):
        log = users.routes[route].log
        took = (
            log.finish_ps - log.start_ps
        ).mean() / 1e12 - 0.04  # without two round trips outside
        assert least_s < took < most_s  # nobody waits for the mailer


def test_a_request_keeps_its_route_and_its_calls(tmp_path: Path) -> None:
    """Draws belong to names: other work, a retry and a further call change nobody's choice."""
    before = simulate_with_log(
        load_scenario_text(HEAD.replace("20s", "2s") + SHOP, tmp_path)
    ).workloads["users"]
    changed = SHOP.replace("io_wait: 20ms", "io_wait: 1ms").replace(
        "{to: api}", "{to: api}, {to: db, share: 50%}"
    )
    after = simulate_with_log(
        load_scenario_text(HEAD.replace("20s", "2s") + changed, tmp_path)
    ).workloads["users"]
    for route in before.routes:
        assert (
            before.routes[route].log.start_ps.tolist() == after.routes[route].log.start_ps.tolist()
        )


CIRCLE = """
services:
  a: {networks: [net], ports: ["80:80"], calls: [{to: b, share: %s}]}
  b: {networks: [net], calls: [{to: a%s}]}
load: {users: {from: outside, to: "a:80", rate: 200/s}}
"""


def test_circles_that_end(tmp_path: Path) -> None:
    scenario = load_scenario_text(HEAD + CIRCLE % ("50%", ""), tmp_path)
    assert count_requests_by_endpoint(scenario, "a:80") == pytest.approx(
        {"a": 2, "b": 1}
    )  # 1 + 1/2 + 1/4 ...
    record = simulate_with_log(scenario)
    assert served(record, "a") == pytest.approx(2 * 200 * 21, rel=0.05)
    assert served(record, "b") == pytest.approx(200 * 21, rel=0.06)


def test_circles_that_do_not() -> None:
    with pytest.raises(ScenarioError, match="CALL_CYCLE"):
        loads(HEAD + CIRCLE % ("100%", ""))
    with pytest.raises(ScenarioError, match="becomes less with each round"):
        loads(HEAD + CIRCLE % ("50%", ", count: 3"))
    assert RequestFanOut(loads(HEAD + CIRCLE % ("100%", ", wait: false")), "a").is_endless


@pytest.mark.parametrize(
    ("old", "new", "told"),
    [
        ("80%", "90%, calls: []}\n      /more: {share: 20%", "shares of 100 % together"),
        ("web:80/search", "web:80/serch", "did you mean /search"),
        ("{to: db, share", "{to: db/x, share", "expected a route of db"),
        ("/search: {work", "search: {work", "expected a route, like /search"),
        ("{to: db, share", "{to: db/x, route: /x, share", "the route once"),
    ],
)
def test_what_is_wrong(old: str, new: str, told: str) -> None:
    with pytest.raises(ScenarioError, match=told):
        loads(HEAD + SHOP.replace(old, new))
