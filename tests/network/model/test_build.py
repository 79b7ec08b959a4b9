"""Tests of the initial task placement and address assignment."""

from __future__ import annotations

from collections import Counter
from time import process_time

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from netsim.analysis.inputs.loading import loads
from netsim.network.build import ModelError, build_model
from netsim.network.model.entities import Model

BASE_SCENARIO = """netsim: 1
nodes:
  m: {role: manager}
  w: {count: 4, labels: {zone: [a, b]}}
networks: {shop: {}, back: {}}
"""


def build_with(services: str) -> Model:
    return build_model(loads(BASE_SCENARIO + "services:\n" + services))


def nodes_of(model: Model, service: str) -> list[str]:
    return [task.node.name for task in model.services[service]]


def test_tasks_spread_by_service_count_and_then_by_total_count() -> None:
    model = build_with(
        "  a: {replicas: 3, networks: [shop]}\n  b: {replicas: 4, networks: [shop]}\n"
    )
    assert nodes_of(model, "a") == ["m-1", "w-1", "w-2"]
    assert nodes_of(model, "b") == ["w-3", "w-4", "m-1", "w-1"]  # Empty nodes come first.


@pytest.mark.slow
@given(st.integers(0, 40), st.integers(0, 40))
@settings(max_examples=40, deadline=None)
def test_task_counts_of_a_service_differ_by_at_most_one(a: int, b: int) -> None:
    model = build_with(
        f"  a: {{replicas: {a}, networks: [shop]}}\n  b: {{replicas: {b}, networks: [shop]}}\n"
    )
    for service in ("a", "b"):
        counts = Counter(nodes_of(model, service))
        per_node = [counts[node] for node in model.nodes]
        assert max(per_node) - min(per_node) <= 1
    total = Counter(task.node.name for task in model.tasks.values())
    assert sum(total.values()) == a + b


@pytest.mark.parametrize(
    ("constraint", "nodes"),
    [
        ("node.role == manager", {"m-1"}),
        ("node.role != manager", {"w-1", "w-2", "w-3", "w-4"}),
        ("node.hostname == w-2", {"w-2"}),
        ("node.labels.zone == b", {"w-2", "w-4"}),
        ("node.labels.zone != b", {"m-1", "w-1", "w-3"}),  # A missing label is not equal to b.
    ],
)
def test_global_service_runs_on_the_nodes_that_match_its_constraint(
    constraint: str, nodes: set[str]
) -> None:
    model = build_with(
        f"  a: {{mode: global, networks: [shop], placement: {{constraints: [{constraint}]}}}}\n"
    )
    assert set(nodes_of(model, "a")) == nodes


def test_preferences_spread_over_label_values() -> None:
    text = """  a:
    replicas: 6
    networks: [shop]
    placement: {constraints: [node.role == worker], preferences: [{spread: node.labels.zone}]}
"""
    zones = Counter(task.node.labels["zone"] for task in build_with(text).services["a"])
    assert zones == {"a": 3, "b": 3}


@pytest.mark.parametrize(
    ("settings", "swarmkit_error"),
    [
        ("replicas: 9, placement: {max_replicas_per_node: 1}", "a.6.*max replicas per node"),
        ("placement: {constraints: [node.labels.zone == c]}", "not satisfied on 5 nodes"),
        ("resources: {reservations: {cpus: 64}}", "insufficient resources on 5 nodes"),
    ],
)
def test_unschedulable_task_is_reported_with_swarmkits_error(
    settings: str, swarmkit_error: str
) -> None:
    with pytest.raises(ModelError, match=f"NO_SUITABLE_NODE services.a.*{swarmkit_error}"):
        build_with(f"  a: {{networks: [shop], {settings}}}\n")


def test_networks_get_subnets_vips_and_load_balancers_in_dockers_order() -> None:
    model = build_with(
        "  a: {replicas: 2, networks: [shop], ports: ['80:80']}\n  b: {networks: [shop, back]}\n"
    )
    plans = model.networks
    assert plans["ingress"].subnet == "10.0.0.0/24"
    assert [plans[n].subnet for n in ("shop", "back")] == ["10.0.1.0/24", "10.0.2.0/24"]
    assert plans["shop"].gateway == "10.0.1.1"
    assert set(plans["shop"].vips) == {"a", "b"}
    assert set(plans["back"].vips) == {"b"}
    assert set(plans["shop"].load_balancer_ips) == {"m-1", "w-1", "w-2"}  # Only nodes with tasks.
    assert set(plans["ingress"].load_balancer_ips) == set(model.nodes)  # Every node.
    for plan in plans.values():
        tasks = [
            task.addresses[plan.name]
            for task in model.tasks.values()
            if plan.name in task.addresses
        ]
        given = [plan.gateway, *plan.vips.values(), *plan.load_balancer_ips.values(), *tasks]
        assert plan.driver.has_subnet_per_node or len(given) == len(set(given))
    assert model.tasks["a.1"].addresses.keys() == {"shop", "ingress", "docker_gwbridge"}
    assert model.tasks["b.1"].addresses.keys() == {"shop", "back", "docker_gwbridge"}


def test_task_on_an_internal_network_has_no_default_route() -> None:
    text = (
        BASE_SCENARIO.replace("shop: {}", "shop: {internal: true}")
        + "services: {a: {networks: [shop]}}\n"
    )
    assert build_model(loads(text)).tasks["a.1"].gateway_network is None


def test_dynamic_ports_start_at_30000() -> None:
    model = build_with("  a: {networks: [shop], ports: [{target: 80}, {target: 81}]}\n")
    assert [port.published for port in model.ports] == [30000, 30001]


@pytest.mark.slow
def test_build_time_is_linear_in_the_number_of_tasks_without_an_address() -> None:
    def build_cpu_s(replicas: int) -> float:
        scenario = loads(
            "netsim: 1\nnodes: {m: {role: manager}}\nnetworks: {small: {driver: overlay}}\n"
            f"services: {{web: {{replicas: {replicas}, networks: [small]}}}}\n"
        )
        scenario.ignore_limits()
        began = process_time()
        assert len(build_model(scenario).tasks) == 251
        return process_time() - began

    assert min(build_cpu_s(60_000) for _ in range(2)) < 9 * build_cpu_s(15_000)
