"""The verdict of a default run agrees with its own max load, and is decided if runs can do that."""

from __future__ import annotations

import math

import pytest

import netsim
from netsim.analysis.inputs.loading import loads

pytestmark = pytest.mark.slow

QUEUE = """netsim: 1
duration: 60s
nodes: {node: {count: 2, role: manager, cores: 2}}
services: {web: {ports: ['80:80'], work: {io_wait: {exponential: {mean: 50ms}}, workers: 1}}}
load: {users: {from: outside, to: 'web:80', rate: 10/s}}
"""


def run(*, runs: int | None = None, **overrides: object) -> netsim.Result:
    scenario = loads(QUEUE, overrides={key.replace("__", "."): v for key, v in overrides.items()})
    return netsim.run(scenario, runs=runs, effort="quick", failure_matrix=False)


@pytest.mark.full
def test_load_that_has_only_just_risen_above_the_capacity_does_not_pass() -> None:
    """The worker serves 20 req/s, and the last second of the run has 30."""
    rate = "{poisson: [[0s, 5/s], [59s, 5/s], [60s, 30/s]]}"
    result = run(load__users__rate=rate)

    assert result.status == "fail"
    assert [each.metric for each in result.thresholds if each.status != "pass"] == ["peak"]


@pytest.mark.full
def test_retry_storm_that_only_longer_runs_show_does_not_pass() -> None:
    """One retry turns 70% utilization into 140%, so a burst of timeouts never ends."""
    web = "{ports: ['80:80'], calls: [{to: api, wait: false, timeout: 800ms, retries: 1}]}"
    api = "{work: {io_wait: 70ms, workers: 1}}"
    result = run(duration="10s", services=f"{{web: {web}, api: {api}}}")

    assert [each.metric for each in result.thresholds if each.status != "pass"] == ["peak"]
    assert result.summary.capacity.factor.low < 1


@pytest.mark.full
def test_no_load_is_sustained_while_a_proxy_keeps_closing_sessions() -> None:
    """The pings of Socket.IO are 25 s apart, which is more than the proxy's timeout."""
    web = "{ports: ['80:80'], software: traefik, calls: [{to: api, timeout: 5s}]}"
    client = {"from": "outside", "to": "web:80"}
    load = {
        "users": client | {"rate": "100/s"},
        "browsers": client | {"sessions": 30, "client": "socket-io"},
    }
    result = run(duration="20s", services=f"{{web: {web}, api: {{}}}}", load=load)

    assert (result.status, result.summary.capacity.factor.value) == ("fail", 0)


@pytest.mark.full
def test_burst_that_a_queue_absorbs_passes() -> None:
    result = run(load__users__rate="{poisson: [[0s, 5/s], [5s, 5/s], [6s, 30/s], [7s, 5/s]]}")

    assert (result.status, result.summary.load_status) == ("pass", "ok")


@pytest.mark.full
@pytest.mark.usefixtures("only_thresholds", "run_cache")
def test_runs_are_added_until_a_close_threshold_is_decided() -> None:
    """The response time of M/M/1 is exponential, here with a mean of 100 ms, plus two RTTs."""
    thresholds = f"['users.latency.p95 < {1.2 * 100 * math.log(20) + 40:.0f}ms']"
    fixed = [run(thresholds=thresholds, seed=seed, runs=5) for seed in range(1, 7)]
    added = [run(thresholds=thresholds, seed=seed) for seed in range(1, 7)]

    assert sum(x.status == "pass" for x in added) > sum(x.status == "pass" for x in fixed)
    for before, after in zip(fixed, added, strict=True):
        assert after.status != "fail"
        assert after.manifest.runs == after.manifest.command.runs <= 20
        assert before.status == "inconclusive" or after.manifest.runs == 5


def test_errors_after_a_recovery_count() -> None:
    """At 10 req/s, exp(-3.2) or 4% of the responses take longer than the timeout."""
    overrides = {
        "load.users.rate": "{poisson: [[0s, 1/s], [5s, 1/s], [6s, 10/s]]}",
        "load.users.timeout": "320ms",
        "faults": "[{at: 1s, link: node-2, delay: 1ms, for: 1s}]",
    }
    result = netsim.run(loads(QUEUE, overrides=overrides), effort="verdict")

    assert result.status != "pass"
