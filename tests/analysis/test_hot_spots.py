"""Tests of what the verdict, the max load and the failure matrix say about hot spots."""

from __future__ import annotations

from pathlib import Path

import pytest

import netsim
from netsim.analysis.failures.refinement import simulate_all_rows
from tests.analysis.experiments import set_allowances, set_budget
from tests.analysis.failures.test_light_rows import screen, simulate
from tests.helpers import load_scenario_text

pytestmark = pytest.mark.slow

POOLS = """netsim: 1
duration: 10s
nodes: {m: {role: manager, cores: 8}, w: {count: 23, cores: 8}}
networks: {app: {}}
services:
  web: {mode: global, networks: [app], ports: ['80:80'], calls: [{to: api, %s}]}
  api:
    replicas: 120
    networks: [app]
    work: {cpu: {constant: 20ms}, threads: 1}
    image: {name: example/api, shutdown_time: drain}
    update_config: {parallelism: 12}
load: {users: {from: outside, to: 'web:80', rate: 700/s}}
thresholds: [users.latency.p99 < 110ms]
"""
#: Each of two connections brings 60% of a CPU of work to a random task.
COLLISIONS = """netsim: 1
duration: 3s
swarm: {engine: '29.10', firewall_backend: nftables}
nodes: {n: {role: manager, cores: 8}}
services: {web: {replicas: 4, ports: ['80:80'], work: {cpu: {constant: 10ms}, threads: 1}}}
load:
  a: &a {from: outside, to: 'web:80', rate: {constant: 60/s}, connection: {streams: 100}}
  b: *a
"""


def test_task_that_is_overloaded_in_some_runs_does_not_pass(tmp_path: Path) -> None:
    """A quarter of the runs have a collision."""
    scenario = load_scenario_text(COLLISIONS, tmp_path, {"runs": 16})

    result = netsim.run(scenario, effort="verdict")

    assert {each.kind for each in result.thresholds if each.status != "pass"} == {"backlog"}


@pytest.mark.full
@pytest.mark.parametrize(
    ("keys", "is_assumed"), [("timeout: 5s", True), ("client: aiohttp", False)]
)
def test_only_an_unnamed_client_gets_a_second_max_load(
    keys: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, *, is_assumed: bool
) -> None:
    set_allowances(monkeypatch, cheap_step_s=100)
    set_budget(monkeypatch, 500)
    scenario = load_scenario_text(POOLS % keys, tmp_path)

    summary = netsim.run(scenario, effort="quick", failure_matrix=False).summary

    defaults = {each.default.name: each.default for each in summary.assumptions}
    assert ("kept_connections" in defaults) == is_assumed
    if is_assumed:
        renewed_rps = defaults["kept_connections"].result.with_alternative
        assert summary.capacity.rps.high < renewed_rps < 120 / 0.02


@pytest.mark.full
@pytest.mark.parametrize(("max_age", "result"), [("60s", "recovers"), ("1h", "misses_thresholds")])
def test_update_that_may_leave_a_hot_spot_is_judged_at_the_full_load(
    max_age: str, result: str
) -> None:
    """An even load would use 12% of each task. The hot spot ends as connections are renewed."""
    text = POOLS % f"connection: {{max_age: {max_age}}}"
    text = text.replace("users.latency.p99 < 110ms", "bottleneck.utilization < 36%")
    text += "outside: {load_balancer: {algorithm: round-robin}}\n"  # Its bursts fill the pools.
    matrix = screen(text)
    series = simulate(matrix, "update api", 0.25)
    gateway = simulate(matrix, "update web", 0.25)
    matrix.series = [series, gateway]

    simulate_all_rows(matrix)

    assert (series.row.method, series.row.result) == ("simulated", result)


@pytest.mark.full
@pytest.mark.parametrize("keys", ["", "algorithm: round-robin"])
def test_only_an_assumed_load_balancer_is_listed(keys: str, tmp_path: Path) -> None:
    """In strict turns, 24 nodes send 24 requests in a row to one task, which needs 480 ms."""
    text = f"""netsim: 1
duration: 10s
nodes: {{m: {{role: manager}}, w: {{count: 23}}}}
outside: {{load_balancer: {{{keys}}}}}
services: {{web: {{replicas: 48, ports: ['80:80'], work: {{cpu: 20ms, threads: 1}}}}}}
load: {{users: {{from: outside, to: 'web:80', rate: 200/s}}}}
thresholds: [users.latency.p99 < 300ms]
"""
    result = netsim.run(load_scenario_text(text, tmp_path), effort="quick", failure_matrix=False)

    paths = [each.path for each in result.summary.assumptions]
    assert ("outside.load_balancer.algorithm" in paths) == (not keys)
    assert result.status == ("fail" if keys else "pass")
    codes = [each.code for each in result.summary.slowdowns]
    assert ("slowdown.strict_turns" in codes) == bool(keys)
