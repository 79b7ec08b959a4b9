"""Groups the identical nodes of a running swarm into scenario node groups."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from itertools import count
from string import ascii_lowercase
from typing import Any

from netsim.core.units import UnitError, format_memory
from netsim.importers.live.api_models import RecordedNode, RecordedSwarm
from netsim.scenario.engine_versions import get_release_sort_key, is_valid_release
from netsim.scenario.schema.nodes import parse_kernel_version


def build_node_groups(swarm: RecordedSwarm) -> tuple[dict[str, dict[str, object]], list[str]]:
    """Combine similar nodes of a recorded swarm into the node groups of a scenario.

    Nodes that are down are omitted.

    Returns:
        The scenario settings of each group by its name, and a sentence for the user about each node
        that is down, paused or drained.
    """
    remarks = []
    calls = set(re.findall(r"engine\.labels\.([\w.-]+)", json.dumps(swarm.services)))
    groups: dict[tuple[Any, ...], list[RecordedNode]] = {}
    for node in swarm.nodes:
        if node.state != "ready":
            remarks.append(f"Node {node.hostname} is {node.state} and was omitted")
            continue
        if node.availability == "pause":
            remarks.append(f"Node {node.hostname} is paused, but the simulation places tasks on it")
        elif node.availability == "drain":
            remarks.append(
                f"Node {node.hostname} is drained, so a constraint excludes it from every service"
            )
        labels = tuple((key, value) for key, value in node.engine_labels.items() if key in calls)
        versions = get_engine_version(node), get_kernel_version(node)
        key = node.role, node.cores, node.memory_bytes, *versions, labels
        groups.setdefault(key, []).append(node)
    newest = find_most_common_engine_release(swarm)
    by_name: dict[str, dict[str, object]] = {}
    for (role, cores, memory, engine, kernel, given), nodes in groups.items():
        same = sum(item.startswith(role) for item in by_name)
        settings = {
            "count": len(nodes),
            "role": role == "manager" and role,
            "cores": cores,
            "memory": memory and format_memory(memory),
            "kernel": kernel,
            "hostnames": [node.hostname for node in nodes],
            "labels": _merge_labels([node.labels for node in nodes]),
            "engine_labels": dict(given),
            "engine": engine != newest and is_valid_release(engine) and engine,
        }
        name = f"{role}-{_format_letter_suffix(same)}" if same else role
        by_name[name] = {key: value for key, value in settings.items() if value}
    return by_name, remarks


def list_tasks_by_node(swarm: RecordedSwarm, names: Mapping[str, str]) -> dict[str, list[str]]:
    """Return the value of `swarm.tasks`, or an empty mapping if there is nothing to keep.

    `names` gives the scenario's name of each service. A recording without the nodes' tasks still
    has the containers of the daemons that it reached.
    """
    nodes = {node.hostname: node.tasks for node in swarm.nodes if node.state == "ready"}
    if not any(nodes.values()):
        nodes = {host: [x.service for x in swarm.containers if x.host == host] for host in nodes}
    slots = {
        full: count(1)
        for full, settings in swarm.services.items()
        if full in names and settings.get("deploy", {}).get("mode", "replicated") == "replicated"
    }
    tasks = {
        host: [f"{names[full]}.{next(slots[full])}" for full in sorted(services) if full in slots]
        for host, services in nodes.items()
    }
    return tasks if len(tasks) > 1 and any(tasks.values()) else {}


def get_engine_version(node: RecordedNode) -> str:
    """Return a node's Docker Engine version, such as 29.10.1, without a suffix such as +dfsg1."""
    return re.split(r"[-+~]", node.engine)[0]


def get_kernel_version(node: RecordedNode) -> str:
    """Return a node's Linux version, such as 5.10, or an empty string if it is unknown."""
    try:
        return parse_kernel_version(node.kernel)
    except UnitError:
        return ""


def find_most_common_engine_release(swarm: RecordedSwarm) -> str:
    """Return the Docker Engine release that most nodes run."""
    releases = [get_engine_version(node) for node in swarm.nodes if node.state == "ready"]
    releases.sort(key=get_release_sort_key)
    return max(releases, key=releases.count, default="")


def _format_letter_suffix(number: int) -> str:
    """Convert a zero-based index to letters: 0 is `a`, 25 is `z` and 26 is `aa`."""
    rounds, index = divmod(number, len(ascii_lowercase))
    return (_format_letter_suffix(rounds - 1) if rounds else "") + ascii_lowercase[index]


def _merge_labels(nodes: list[dict[str, str]]) -> dict[str, object]:
    """Combine the labels of several nodes into the labels of one node group.

    A label has a single value if all nodes agree, and otherwise a list of the nodes' values.
    """
    common: dict[str, object] = {}
    for key in sorted({key for labels in nodes for key in labels}):
        values = [labels.get(key, "") for labels in nodes]
        common[key] = values[0] if len(set(values)) == 1 else values
    return common
