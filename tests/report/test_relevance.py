"""Reports leave out what is uncertain, repeated or too small to change a decision."""

from __future__ import annotations

from unittest import mock

import pytest

import netsim
from netsim.analysis.check import check
from netsim.analysis.inputs.loading import loads
from netsim.core.messages import message
from netsim.report.messages import render
from netsim.report.presentation import build_run_view, capacity
from netsim.report.presentation.view import Detail
from netsim.report.text.check import render_check
from netsim.results.figures.layers import sum_latency_by_network_layer
from netsim.results.figures.workloads import has_negligible_errors
from netsim.scenario.findings import make_finding
from tests.report.text.sample_results import (
    estimate,
    make_capacity,
    make_matrix_row,
    make_result,
    make_threshold,
)

RACKS = """netsim: 1
nodes: {node: {count: 9, role: manager, nic: {rate: 10Gbit}, labels: {rack: [a, b, c]}}}
fabric: {leaf_spine: {spines: 2, uplink: 1Gbit}}
"""


@pytest.mark.parametrize(
    ("factor", "status", "is_shown"),
    [(1.33, "pass", True), (1.03, "pass", False), (1.33, "fail", False)],
)
def test_headroom_needs_a_pass_and_an_interval_above_the_load(
    factor: float, status: str, *, is_shown: bool
) -> None:
    thresholds = [make_threshold("users.failed < 1", status, 1)]
    result = make_result({"capacity": make_capacity(factor)}, thresholds=thresholds)

    assert ("3%" in build_run_view(result).max_load.detail) == is_shown


@pytest.mark.parametrize(("factor", "is_certain"), [(1.33, True), (1.03, False)])
def test_limit_with_a_recommendation_replaces_an_uncertain_all_clear(
    factor: float, *, is_certain: bool
) -> None:
    fix = message("stack_fix.check_localhost")
    warning = make_finding("client-ports", ("a.yaml", 1), fix, fix)
    summary = {"capacity": make_capacity(factor), "load_status": "ok", "result": "pass"}
    result = make_result(summary).model_copy(update={"findings": (warning,)})

    notes = " ".join(build_run_view(result).recommendation_notes)

    assert ("sufficient" in notes) == is_certain
    assert (render(fix) in notes) != is_certain


def test_row_without_requests_has_no_figure() -> None:
    row = make_matrix_row("worker-1", 0, 0, outcome="degraded", has_few_requests=True)

    (shown,) = build_run_view(make_result({"failure_matrix": [row]})).matrix.rows

    assert shown.failed_requests.value == "-"


@pytest.mark.parametrize(("after", "is_shown"), [(0.44, False), (0.6, True)])
def test_only_a_clear_imbalance_after_drains_is_shown(after: float, *, is_shown: bool) -> None:
    imbalance = {
        "emptied_nodes": ["worker-9"],
        "max_tasks_before": 15,
        "max_tasks_after": 16,
        "busiest_node": "worker-1",
        "utilization_before": 0.43,
        "utilization_after": after,
    }
    row = make_matrix_row("all", 0, 0, kind="drain", imbalance=imbalance)

    (shown,) = build_run_view(make_result({"failure_matrix": [row]})).matrix.rows

    assert bool(shown.other_effects) == is_shown


def test_negligible_layer_and_outside_network_are_no_layers_of_the_swarm() -> None:
    times_s = {"vxlan.encap": 1e-4, "dns.query": 1e-9, "queue:outside_window": 0.08}

    layers = sum_latency_by_network_layer({name: estimate(x) for name, x in times_s.items()})

    assert layers == {"vxlan": 1e-4}


def test_check_warns_once_for_all_racks() -> None:
    text = render_check(check(loads(RACKS)), "racks.yaml")

    assert text.count("[oversubscription]") == 1


def test_crowded_node_is_named_after_the_service_that_it_takes_down() -> None:
    services = ["accounts", "billing", "catalog", "rabbit", "search"]
    screening = {"requests_at_risk": 1, "at_risk_for_s": 1, "utilization": 0.1}
    screening |= {"busiest_resource": None, "doubts": []}
    row = make_matrix_row(
        "worker-1", 18, 5100, services=services, screening=screening | {"services_down": ["rabbit"]}
    )

    (shown,) = build_run_view(make_result({"failure_matrix": [row]})).matrix.rows

    assert "rabbit" in shown.label


@pytest.mark.parametrize(
    ("rate", "status", "is_negligible"),
    [(4e-6, "pass", True), (4e-6, "fail", False), (1e-3, "pass", False)],
)
def test_rare_errors_matter_only_to_a_threshold(
    rate: float, status: str, *, is_negligible: bool
) -> None:
    result = make_result(thresholds=[make_threshold("users.failed < 1", status, 1)])
    users = result.workload_metrics["users"].model_copy(update={"error_rate": estimate(rate)})

    result = result.model_copy(update={"workload_metrics": {"users": users}})

    assert has_negligible_errors(result) == is_negligible


@pytest.mark.slow
def test_imbalance_of_the_bottleneck_is_traced_to_that_of_its_caller() -> None:
    """Each node sends its one connection to the first task of web, which keeps four to store."""
    text = """netsim: 1
duration: 5s
runs: 1
nodes: {node: {count: 5, role: manager, cores: 8}}
networks: {app: {}}
services:
  web:
    {replicas: 10, networks: [app], ports: ["80:80"], calls: [{to: store, connection: {pool: 4}}]}
  store: {replicas: 20, networks: [app], work: {cpu: 10ms, workers: 1}}
load: {users: {from: outside, to: "web:80", rate: 100/s, connection: {pool: 5}}}
"""
    result = netsim.run(loads(text), effort="verdict")

    with mock.patch.object(capacity, "find_main_service", return_value="store"):
        shown = [x for x in capacity.list_slowdowns(result) if "web" in x]

    assert {"web", "store"} <= {each.where for each in result.summary.slowdowns}
    assert not any(isinstance(each, Detail) for each in shown)
