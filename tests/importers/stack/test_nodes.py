"""The cluster that is assumed for the constraints and reservations of a stack."""

from __future__ import annotations

import pytest

from netsim.importers.stack.draft import ScenarioDraft
from netsim.importers.stack.nodes import (
    estimate_cluster_nodes,
    list_unschedulable_services,
)
from tests.importers.stack.helpers import constrain, parse_services

WORKER = constrain("node.role == worker")


def estimate(
    *settings: str, size: tuple[int, int] | None = None, managers: int | None = None
) -> ScenarioDraft:
    """Return the nodes for the services s0, s1 and so on, which have these settings."""
    services = (f"s{index}: {{image: a, {each}}}" for index, each in enumerate(settings))
    return estimate_cluster_nodes(parse_services(*services), size, managers)


def count_roles(nodes: ScenarioDraft) -> tuple[int, ...]:
    """Return the numbers of managers and workers."""
    groups = nodes.nodes.values()
    return tuple(sum(x["count"] for x in groups if x.get("role") == r) for r in ("manager", None))


def get_min_cores(nodes: ScenarioDraft) -> int:
    return next(int(each.low) for each in nodes.assumptions if each.path[2] == "cores")


def reserve(cpus: float, replicas: int = 1) -> str:
    return f"replicas: {replicas}, resources: {{reservations: {{cpus: '{cpus}'}}}}"


def bind_host_port(port: int, deploy: str) -> str:
    return f"ports: [{{target: 80, published: {port}, mode: host}}], deploy: {{{deploy}}}"


@pytest.mark.parametrize(
    ("settings", "count", "managers", "roles"),
    [
        ("", 9, None, (3, 6)),
        ("", 9, 7, (7, 2)),
        (WORKER, 4, None, (1, 3)),
        (WORKER, 5, None, (3, 2)),
        (WORKER, 5, 2, (2, 3)),
        (bind_host_port(80, "replicas: 6"), 2, None, (2, 0)),
    ],
)
def test_three_given_nodes_are_managers_unless_that_leaves_too_few_workers(
    settings: str, count: int, managers: int | None, roles: tuple[int, int]
) -> None:
    assert count_roles(estimate(settings, size=(count, 2), managers=managers)) == roles


@pytest.mark.parametrize(
    ("settings", "roles"),
    [
        ([""], (3, 0)),
        ([constrain("node.role != manager")], (3, 2)),
        ([constrain("node.role != worker")], (3, 0)),
        (["deploy: {replicas: 9, placement: {max_replicas_per_node: 2}}"], (3, 2)),
        ([bind_host_port(80, "replicas: 9")], (3, 6)),
        ([bind_host_port(80, "replicas: 2")] * 2, (3, 1)),
        ([bind_host_port(port, "replicas: 2") for port in (80, 81)], (3, 0)),
        ([constrain(f"node.labels.slot == {n}") for n in range(4)], (3, 1)),
        ([constrain(f"node.hostname == host{n}", "node.role == worker") for n in "abc"], (3, 3)),
        ([constrain("node.role == worker", deploy="replicas: 0")], (3, 0)),
    ],
)
def test_assumed_cluster_grows_until_every_task_fits(
    settings: list[str], roles: tuple[int, int]
) -> None:
    assert count_roles(estimate(*settings)) == roles


@pytest.mark.parametrize(
    ("settings", "count", "cores", "min_cores"),
    [
        # 20 CPUs and a quarter more need 7 nodes. The last task finds 18 / 7 CPUs taken on each.
        ([constrain(deploy=reserve(2, 10))], 7, 5, 5),
        ([constrain(deploy=reserve(5.5))], 3, 6, 6),
        ([constrain("node.hostname == a", deploy=reserve(n)) for n in (2, 3)], 3, 5, 5),
        ([constrain(f"node.hostname == h{n}", deploy=reserve(n)) for n in (2, 3)], 3, 4, 3),
    ],
)
def test_assumed_nodes_have_room_for_the_reservations(
    settings: list[str], count: int, cores: int, min_cores: int
) -> None:
    nodes = estimate(*settings)
    assert (sum(count_roles(nodes)), get_min_cores(nodes)) == (count, max(2, min_cores))
    assert {each["cores"] for each in nodes.nodes.values()} == {cores}


def test_given_cpus_are_kept_even_if_the_reservations_need_more() -> None:
    nodes = estimate(constrain(deploy=reserve(6)), size=(3, 2))
    assert nodes.nodes == {"node": {"count": 3, "role": "manager", "cores": 2}}


def test_constraints_that_no_node_can_meet_make_a_service_unschedulable() -> None:
    settings = (
        constrain("node.labels.a == x", "node.labels.a == y"),
        constrain("node.labels.a == x", "node.labels.a != X"),
        constrain("node.role == manager", "node.role != manager"),
        constrain("node.platform.arch == amd64"),
        constrain("node.labels.a == x", "node.labels.a != y", "node.platform.arch == x86_64"),
    )
    stack = parse_services(*(f"s{n}: {{image: a, {each}}}" for n, each in enumerate(settings)))
    assert list_unschedulable_services(stack) == ["s0", "s1", "s2", "s3"]


def test_services_on_one_host_give_it_all_their_labels() -> None:
    nodes = estimate(
        constrain("node.hostname == ant", "node.labels.disk == ssd"),
        constrain("node.hostname == ant", "node.labels.gpu == yes"),
        constrain("node.id == x_1"),
    )
    group = nodes.nodes["node"]
    assert group["hostnames"] == ["ant", "node-with-id-x-1"]
    assert group["labels"] == {"disk": ["ssd", "other", "other"], "gpu": ["yes", "other", "other"]}


def test_hostname_like_a_generated_name_goes_to_the_node_of_that_name() -> None:
    nodes = estimate(constrain("node.hostname == node-2", "node.labels.disk == ssd"))
    group = nodes.nodes["node"]
    assert group["hostnames"] == ["node-1", "node-2"]
    assert group["labels"] == {"disk": ["other", "ssd", "other"]}


def test_hostname_in_one_group_is_not_generated_for_another() -> None:
    nodes = estimate(
        constrain("node.hostname == manager-1", "node.role == worker"),
        constrain("node.role == manager"),
    )
    assert nodes.nodes["worker"]["hostnames"] == ["manager-1"]
    assert "manager" not in nodes.nodes


def test_label_of_replicas_is_on_every_node_that_may_have_it() -> None:
    replicated = constrain("node.labels.tier == web", deploy="replicas: 2")
    nodes = estimate(replicated)
    assert nodes.nodes["node"]["labels"] == {"tier": "web"}
    assert nodes.choices == {
        ("nodes", "node", "labels", "tier"): ["web", ["web", "other", "other"]]
    }
    labels = estimate(replicated, constrain("node.labels.tier != web")).nodes["node"]["labels"]
    assert sorted(labels["tier"]) == ["other", "web", "web"]


def test_nodes_with_other_engine_labels_form_another_group() -> None:
    groups = estimate(constrain("engine.labels.os == a")).nodes.values()
    assert [(x["count"], x.get("engine_labels")) for x in groups] == [(1, {"os": "a"}), (2, None)]


def test_global_service_reserves_its_cpus_on_every_node() -> None:
    everywhere = "deploy: {mode: global, resources: {reservations: {cpus: '2'}}}"
    # The last task finds 2 CPUs taken on each node, and needs 5 more.
    assert get_min_cores(estimate(everywhere, constrain(deploy=reserve(5)))) == 7


def test_groups_are_named_after_their_roles_and_get_only_their_own_labels() -> None:
    nodes = estimate(constrain("node.role == worker", "node.labels.a == x", deploy="replicas: 2"))
    assert nodes.nodes == {
        "manager": {"count": 3, "role": "manager", "cores": 4},
        "worker": {"count": 2, "cores": 4, "labels": {"a": "x"}},
    }


def test_port_that_docker_picks_does_not_limit_the_tasks_of_a_node() -> None:
    nodes = estimate("ports: [{target: 80, mode: host}], deploy: {replicas: 9}")
    assert count_roles(nodes) == (3, 0)
