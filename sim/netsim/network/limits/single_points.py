"""Single points of failure: what takes something with it when it goes."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.network.limits.base import Limit, rule
from netsim.network.model.entities import Model


@rule
def quorum(model: Model) -> Iterator[Limit]:
    """More than half of the managers have to be there, so one or two can lose none."""
    managers = [node for node in model.nodes.values() if node.role == "manager"]
    if not managers:
        return
    spare = (len(managers) - 1) // 2
    if spare == 0:
        detail = (
            "without it nothing is scheduled or repaired"
            if len(managers) == 1
            else "both are needed"
        )
        path = ("nodes", managers[0].group)
        yield Limit(
            "single-point.managers",
            "the swarm",
            len(managers),
            None,
            path,
            False,
            detail,
            "have 3 or 5 managers",
        )


@rule
def store_quorum(model: Model) -> Iterator[Limit]:
    """A key-value store commits with more than half of its nodes."""
    nodes = model.scenario.store_nodes()
    if nodes and (len(nodes) - 1) // 2 == 0:
        yield Limit(
            "single-point.store",
            "the store",
            len(nodes),
            None,
            ("cluster_store", "nodes"),
            False,
            "without it nothing can join or leave an overlay",
            "have 3 or 5 nodes of it",
        )


@rule
def store_not_modelled(model: Model) -> Iterator[Limit]:
    """What real engines did beside a store, and the simulation does not."""
    spec = model.scenario.cluster_store
    if spec is None:
        return
    told = [
        "an empty store after its return, engines that start in the same second and never meet, a blocked port 7946",
        "names and addresses that containers leave which are removed without the store, and a dockerd that starts then and is silent for a minute",
    ]
    if spec.kind == "etcd":
        told = [
            "without a majority docker run takes 46 s on any network",
            "etcd needs --enable-v2",
            *told,
        ]
    if spec.kind == "zookeeper":
        told = [
            "engines from 17.05 to 20.10 are not fit to run containers on overlays with it",
            *told,
        ]
    yield Limit(
        "not-modelled.store",
        spec.kind,
        0,
        None,
        ("cluster_store", "kind"),
        False,
        f"not simulated: {'; '.join(told)}",
        "use etcd or Consul" if spec.kind == "zookeeper" else None,
    )


@rule
def lone_services(model: Model) -> Iterator[Limit]:
    """A service with one task, or with all tasks on one node."""
    for name, tasks in model.services.items():
        nodes = {task.node.name for task in tasks}
        if tasks and len(nodes) == 1 and len(model.nodes) > 1:
            detail = (
                "one task" if len(tasks) == 1 else f"all {len(tasks)} tasks on {next(iter(nodes))}"
            )
            yield Limit(
                "single-point.service", name, len(nodes), None, ("services", name), False, detail
            )


@rule
def one_entry(model: Model) -> Iterator[Limit]:
    """Traffic from outside by way of one node."""
    entries = model.entry_nodes()
    if len(entries) == 1 and len(model.nodes) > 1 and model.ports:
        yield Limit(
            "single-point.entry",
            entries[0],
            1,
            None,
            ("outside", "load_balancer", "nodes"),
            False,
            "all traffic from outside enters here",
        )


@rule
def one_switch(model: Model) -> Iterator[Limit]:
    """One switch joins all nodes."""
    leaves = model.fabric.leaf_spine
    if leaves is not None and leaves.spines == 1:
        yield Limit(
            "single-point.switch",
            "spine",
            1,
            None,
            ("fabric", "leaf_spine", "spines"),
            False,
            "joins all racks",
        )
    if len(model.nodes) > 1 and leaves is None and model.fabric.wan is None:
        detail = f"joins all {len(model.nodes)} nodes"
        yield Limit("single-point.switch", "switch", 1, None, ("fabric",), False, detail)
