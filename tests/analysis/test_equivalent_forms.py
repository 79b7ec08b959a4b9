"""Two ways to write one system get one answer."""

from __future__ import annotations

import json
import random
from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.network.build import build_model
from netsim.network.demand.draws import find_shared_task
from netsim.network.limits import check_limits
from netsim.results.result import ResultData
from tests.scenario.helpers import load_services, write_scenario
from tools.consistency.scenarios import generate_scenario
from tools.consistency.stability import REWRITES

UPDATE = """
netsim: 1
duration: 40s
warmup: 20s
runs: 1
nodes: {node: {count: 3, role: manager}}
outside: {clients: 100, rate: 2Mbit}
services:
  files:
    ports: ["443:80"]
    update_config: {order: start-first}
    stop_grace_period: 2m
load:
  users: {from: outside, to: "files:443", rate: {constant: 1/s}, connection: new}
operations: [{at: 20s, update: {files: {force: true}}}]
"""
#: Requests of 15 s. At 2 Mbit/s, 3.5 MB take that long with their headers.
LONG_REQUESTS = {
    "wait": {"services.files.work.io_wait": "15s"},
    "download": {"load.users.response_size": "3.5MB"},
    "upload": {"load.users.request_size": "3.5MB"},
}


def run_update(overrides: dict[str, Any]) -> ResultData:
    return netsim.run(loads(UPDATE, overrides=overrides), effort="verdict")


@pytest.mark.slow
@pytest.mark.parametrize("form", LONG_REQUESTS)
@pytest.mark.parametrize(("shutdown", "cut"), [("drain", 0), ("0s", 13)])
def test_update_cuts_the_requests_in_progress_unless_it_drains(
    form: str, shutdown: str, cut: int
) -> None:
    """15 requests are in progress, and 2 end between the unlisting of the task and its stop."""
    result = run_update(LONG_REQUESTS[form] | {"services.files.image.shutdown_time": shutdown})

    failed = result.workload_metrics["users"].failed
    assert failed == pytest.approx(cut, abs=min(cut, 2))
    assert result.failovers[0].failed_requests == failed


@pytest.mark.slow
def test_download_that_outlasts_the_run_is_no_error() -> None:
    slow = {"load.users.response_size": "33MB", "load.users.rate": "{constant: 0.1/s}"}

    users = run_update(slow | {"operations": "[]"}).workload_metrics["users"]

    assert users.error_rate.value == 0
    assert users.latency_s["mean"].value == pytest.approx(33 / 3.5 * 15, rel=0.05)


@pytest.mark.parametrize("dns", ["cache: true", "cache: 600s", "once: true"])
def test_two_callers_keep_the_same_of_seven_addresses_in_one_of_seven(dns: str) -> None:
    scenario = load_services(
        f"front: {{replicas: 2, calls: [{{to: render, dns: {{{dns}}}, connection: new}}]}}",
        "render: {replicas: 7, endpoint_mode: dnsrr, work: {cpu: 40ms, workers: 1}}",
    )

    shared = find_shared_task(build_model(scenario))

    assert shared is not None
    assert shared.chance == pytest.approx(1 / 7, rel=0.1)  # It is a lower bound.


@pytest.mark.parametrize(("wait", "is_listed"), [("2ms", False), ("2000s", True)])
def test_unbounded_pool_takes_the_ports_of_its_calls_in_progress(
    wait: str, *, is_listed: bool
) -> None:
    scenario = load_services(
        "orders: {calls: [{to: stock, client: java-httpclient}]}",
        f"stock: {{work: {{io_wait: {wait}}}}}",
        load="rate: 1/s, connection: {pool: 4}",
    )

    limits = check_limits(build_model(scenario))

    used = [each.used for each in limits if each.id == "client-ports"]
    assert used == [pytest.approx(2000, rel=0.1)] * is_listed


@pytest.mark.slow
def test_node_that_a_drain_fills_gets_the_warning_of_a_full_node() -> None:
    text = write_scenario(
        "web: {replicas: 9, work: {background_threads: 1}}",
        load="rate: 1/s",
        rest="duration: 30s\nruns: 1\noperations: [{at: 1s, drain: node-3}]",
    )

    result = netsim.run(loads(text), effort="verdict")

    assert "heartbeats" not in {each.id for each in check_limits(build_model(loads(text)))}
    assert "heartbeats" in {each.code for each in result.findings}


@pytest.mark.full
@pytest.mark.usefixtures("only_max_load")
@pytest.mark.parametrize("load", ["rate: 10/s", "users: 10, think_time: 1s"])
def test_busy_neighbor_leaves_the_same_max_load_to_both_loops(load: str) -> None:
    """Two CPUs serve at most 400 requests of 5 ms a second."""
    text = write_scenario(
        "web: {work: {cpu: 5ms}}",
        "batch: {work: {background_threads: 2}}",
        load=f"{load}, timeout: 5s",
        rest="duration: 30s\nruns: 2",
    )
    scenario = loads(text, overrides={"nodes.node.count": 1, "nodes.node.cores": 2})

    capacity = netsim.run(scenario, effort="quick").summary.capacity

    assert capacity is not None
    assert 350 < (capacity.rps.value or 0) <= 400


@pytest.mark.slow
@pytest.mark.parametrize("rewrite", REWRITES.values())
def test_rewrites_give_two_different_valid_scenarios(rewrite: Any) -> None:
    pairs = (rewrite(generate_scenario(seed), random.Random(seed)) for seed in range(20))

    texts = [json.dumps(form) for form in next(filter(None, pairs))]

    assert texts[0] != texts[1]
    assert all(loads(text).load for text in texts)
