"""Arranges the nodes, tasks and networks of a result for the map on the what-if page."""

from __future__ import annotations

from collections import defaultdict
from typing import NamedTuple

from netsim.core.grouping import group_by_key
from netsim.report.html.utilization import NodeUtilizationRow, build_node_table_rows
from netsim.results.result import ResultData

#: A larger swarm shows only its busiest nodes.
MAX_NODES_ON_MAP = 60


class MapNode(NamedTuple):
    """A node on the map.

    Attributes:
        row: The node's name, hardware and metrics.
        nic_utilization: The utilization of its NIC in the busier direction.
        utilization_by_task: For each task on the node, the highest utilization of its workers,
            threads, CPU limit and connection pools.
    """

    row: NodeUtilizationRow
    nic_utilization: float
    utilization_by_task: dict[str, float]


class MapNetwork(NamedTuple):
    """A network on the map, with its services and the busiest NIC of the nodes that run them."""

    name: str
    driver: str
    endpoints: list[str]
    nic_utilization: float


class ClusterMap(NamedTuple):
    """The nodes in the order of the scenario, and the networks that have services attached."""

    nodes: list[MapNode]
    hidden_node_count: int
    networks: list[MapNetwork]


def build_cluster_map(result: ResultData) -> ClusterMap:
    """Return the map of a result, with each task on the node where it ran at the start."""
    rows = list(result.all_resources.iter_rows("resource", "kind", "node", "utilization"))
    utilizations = group_by_key((name.rpartition("/")[0], used or 0.0) for name, _, _, used in rows)
    tasks: dict[str, dict[str, float]] = defaultdict(dict)
    for name, kind, node, _ in rows:
        if kind == "workers":
            task = name.rpartition("/")[0]
            tasks[node][task] = max(utilizations[task])
    nodes = {
        row.name: MapNode(
            row,
            max(row.metrics.nic_tx.value or 0.0, row.metrics.nic_rx.value or 0.0),
            dict(sorted(tasks[row.name].items())),
        )
        for row in build_node_table_rows(result)[:MAX_NODES_ON_MAP]
    }
    networks = [
        MapNetwork(
            network.name,
            network.driver,
            network.endpoints,
            max(
                (
                    node.nic_utilization
                    for node in nodes.values()
                    if not node.row.tasks.keys().isdisjoint(network.endpoints)
                ),
                default=0.0,
            ),
        )
        for network in result.setup.networks
        if network.endpoints and network.name != "docker_gwbridge"
    ]
    shown = [nodes[name] for name in result.node_metrics if name in nodes]
    return ClusterMap(shown, len(result.node_metrics) - len(shown), networks)
