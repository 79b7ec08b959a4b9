"""The settings that move the services of a workload to the host network."""

from __future__ import annotations

from typing import Any

from netsim.core.grouping import group_by_key
from netsim.network.model.entities import Model
from netsim.network.path.attachments import HOST_NETWORK_NAME
from netsim.scenario.call_graph import find_reachable, get_call_graph
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.root import Scenario


def plan_host_network(model: Model, workload: str) -> dict[PathTuple, Any]:
    """Return the values, in scenario notation, that take a workload off Docker's networks.

    A task on the host network can join no other, so all services that talk to each other move
    together. The result is empty if one of them cannot.
    """
    scenario = model.scenario
    values: dict[PathTuple, Any] = {}
    for name in list_connected_endpoints(scenario, workload):
        spec = scenario.endpoints[name]
        if HOST_NETWORK_NAME in spec.networks:
            continue
        if not _can_use_host_network(model, name):
            return {}
        path = scenario.get_endpoint_path(name)
        values[*path, "networks"] = [HOST_NETWORK_NAME]
        for index, port in enumerate(spec.ports):
            # Nothing translates the port, so the program must listen where its clients connect.
            direct = {"mode": "host", "target": port.published or port.target}
            is_meshed = name in scenario.services and port.mode != "host"
            if is_meshed or direct["target"] != port.target:
                values[*path, "ports", index] = port.model_dump(exclude_defaults=True) | direct
    return values


def list_connected_endpoints(scenario: Scenario, workload: str) -> list[str]:
    """Return the services and containers of a workload, and all that calls link to them."""
    edges = get_call_graph(scenario).edges
    ends_by_path = {x.path: {x.source, *x.callees} & scenario.endpoints.keys() for x in edges}
    linked = group_by_key(
        (name, x) for ends in ends_by_path.values() for name in ends for x in ends
    )
    return sorted(find_reachable(ends_by_path["load", workload], linked.__getitem__))


def _can_use_host_network(model: Model, name: str) -> bool:
    """Return False if two tasks would need the same port, or if a network protects the traffic."""
    tasks = model.tasks_of(name)
    service = model.scenario.services.get(name)
    if len({task.node.name for task in tasks}) < len(tasks):
        return False
    if service and service.update_config.order == "start-first":
        return False
    networks = [model.networks[each].spec for task in tasks for each in task.networks]
    return not any(each.encrypted or each.internal for each in networks)
