"""Connects the devices of `netsim.network.devices` to the counters of a running data plane.

Traffic is counted per hop, so that one increment covers all its devices. Reading a counter adds up
the hops, and never writes to the simulation.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Hashable, Iterator, Mapping
from itertools import pairwise
from typing import Any, TypeVar, cast

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.core.jit.records import view_table_rows_as_numpy
from netsim.core.time_units import PS_PER_S
from netsim.network.devices import Host
from netsim.network.devices.counters import CpuCounters, LinkCounters, Traffic
from netsim.network.linux.conntrack.layout import (
    ConntrackNode,
    conntrack_node_at,
)
from netsim.network.stage import CPU_CONTEXTS
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.handlers import meters
from netsim.simulation.dataplane.handlers.cpu.eevdf import compute_cpu_time_since_dispatch_ps
from netsim.simulation.dataplane.handlers.cpu.run_queue import compute_core_load_score, get_core
from netsim.simulation.dataplane.tables.ids import ResourceId

_T = TypeVar("_T")


def attach_hosts(plane: DataPlane) -> Mapping[str, Host]:
    """Return an object for each node through which its network devices' counters can be read.

    The keys are node names, and hostnames work too. The counters follow the running simulation.
    """
    return _Hosts(plane)


class _Hosts(Mapping[str, Host]):
    """The `Host` of each node, by node name or hostname, created on first access."""

    def __init__(self, plane: DataPlane) -> None:
        model = plane.topology.model
        self._nodes = model.nodes
        self._bridged_networks = [name for name, each in model.networks.items() if each.has_bridge]
        self._name_by_hostname = {
            node.hostname: name
            for name, node in model.nodes.items()
            if node.hostname not in model.nodes
        }
        self._source = DataPlaneCounters(plane)
        self._hosts: dict[str, Host] = {}

    def __getitem__(self, name: str) -> Host:
        name = self._name_by_hostname.get(name, name)
        if name not in self._hosts:
            self._hosts[name] = Host(self._nodes[name], self._source, self._bridged_networks)
        return self._hosts[name]

    def __iter__(self) -> Iterator[str]:
        return iter(self._nodes)

    def __len__(self) -> int:
        return len(self._nodes)


class DataPlaneCounters:
    """Reads the current packet, CPU and connection counters of a running simulation.

    It implements `CounterSource`, and never changes the simulation.
    """

    def __init__(self, plane: DataPlane) -> None:
        self._plane = plane
        self._memory = plane.memory
        self._instant = -1, -1
        self._totals: dict[Hashable, Any] = {}

    def _read_once(self, read: Callable[..., _T], *args: str) -> _T:
        """Return what a pass over a whole table finds, which all hosts share at one instant."""
        instant = self._memory.run.now_ps, self._plane.command_count
        if instant != self._instant:
            self._instant = instant
            self._totals.clear()
        key = read.__name__, args
        if key not in self._totals:
            self._totals[key] = read(*args)
        return cast(_T, self._totals[key])

    def read_traffic(self, node: str, device: str, network: str, direction: str) -> Traffic:
        """Return the packets and bytes that have passed one of a node's virtual network devices.

        Args:
            node: The node's name.
            device: The kind of device, such as "vxlan" or "nat.snat".
            network: The Docker network's name, or "" for all networks.
            direction: "inbound" or "outbound" as seen from the container, or "" for both.
        """
        totals = self._read_once(self._sum_traffic_by_node, device, network, direction)
        return Traffic(*totals[self._memory.builder.node_ids[node]].tolist())

    def _sum_traffic_by_node(self, device: str, network: str, direction: str) -> Int64Array:
        """Return the packets and the bytes of `read_traffic`, in a row for each node."""
        memory = self._memory
        # Compiled code appends hops, so `free` is the number of rows in use.
        rows = view_table_rows_as_numpy(memory.cells, memory.run.hops, 0, memory.run.hops.free)
        hops = rows.ravel().view(tables.HopRow.DTYPE)
        on_cpu = np.flatnonzero(np.isin(hops["context"], CPU_CONTEXTS))
        # For the hops that start with each stage: how often they pass the device, and its headers.
        passes, header_bytes = np.zeros((2, memory.run.stages.free), np.int64)
        for stage_id, keys in memory.builder.route_tables.device_counters.items():
            for key in keys:
                is_selected = network in ("", key.network) and direction in ("", key.direction)
                if key.device == device and is_selected:
                    passes[stage_id] += 1
                    header_bytes[stage_id] += key.header_bytes
        stage_ids = hops["first_stage_id"][on_cpu]
        packets = hops["passed_packet_count"][on_cpu]
        size_bytes = passes[stage_ids] * hops["passed_payload_bytes"][on_cpu]
        size_bytes += header_bytes[stage_ids] * packets
        totals = np.zeros((memory.run.nodes.rows, 2), np.int64)
        node_ids = hops["link_or_node_id"][on_cpu]
        np.add.at(totals[:, 0], node_ids, passes[stage_ids] * packets)
        np.add.at(totals[:, 1], node_ids, size_bytes)
        return totals

    def read_link(self, resource: str) -> LinkCounters:
        """Return the traffic, drops and current queueing delay of a NIC queue or switch port."""
        run = self._memory.run
        link = run.links[self._memory.builder.link_ids[resource]]
        row = run.resources[link.resource_counters_id]
        packets = row.sent_packet_count
        size_bytes = row.sent_bytes
        newest = link.busy_until_ps, link.newest_skb_bytes, link.newest_skb_packet_count
        queued = [*self._memory.list_queue_entries(link.older_queued_skbs.head), newest]
        # The row counts an skb when it is queued. Each one starts when its predecessor has left.
        for (start_ps, _, _), (_, skb_bytes, skb_packets) in pairwise(queued):
            if start_ps > run.now_ps and 0 <= start_ps < run.duration_ps:
                packets = packets - skb_packets
                size_bytes = size_bytes - skb_bytes
        delay_s = max(0, link.busy_until_ps - run.now_ps) / PS_PER_S
        delay_s += 8 * link.qdisc_bytes / (link.rate_bps or math.inf)
        return LinkCounters(packets, size_bytes, row.drop_count_after_warmup, delay_s)

    def read_receive_drops(self, node: str) -> int:
        """Return the number of packet buffers that a node has dropped on receiving them."""
        rings = self._memory.topology.resources.rings_by_node[node]
        resources = self._memory.run.resources
        return sum(
            resources[ResourceId(ring.resource.row_id)].drop_count_after_warmup for ring in rings
        )

    def read_cpu(self, node: str) -> CpuCounters:
        """Return the counters of the node's cores, including the work that is in progress."""
        run = self._memory.run
        node_id = self._memory.builder.node_ids[node]
        cores = [get_core(run, node_id, index) for index in range(run.nodes[node_id].core_count)]
        elapsed_ps = min(max(0, run.now_ps), run.duration_ps)
        busy_ps: int = sum(run.resources[core.resource_counters_id].busy_ps for core in cores)
        # After the end, `update_utilization_counters_to_now` may have added the work in progress.
        if run.now_ps < run.duration_ps:
            busy_ps += sum(
                min(elapsed_ps, compute_cpu_time_since_dispatch_ps(run, core)) for core in cores
            )
        threads = sum(compute_core_load_score(run, core) // 2 for core in cores)
        return CpuCounters(busy_ps / PS_PER_S, len(cores) * elapsed_ps / PS_PER_S, threads)

    def read_conntrack_entries(self, node: str) -> int:
        """Return the current number of entries in a node's conntrack table."""
        return self._get_conntrack_node(node).count

    def read_ipvs_connection_total(self, node: str) -> int:
        """Return how many connections a node's IPVS has assigned to backends since the warm-up."""
        return self._get_conntrack_node(node).scheduled_connection_count

    def read_ipvs_connections_by_task(self, node: str) -> dict[str, int]:
        """Count the open connections that have an active entry in the node's IPVS, by task."""
        node_ids, tasks, counts = self._read_once(self._count_ipvs_connections)
        node_id = self._memory.topology.flow_tables.node_ids[node]
        first, end = node_ids.searchsorted((node_id, node_id + 1)).tolist()
        return dict(zip(tasks[first:end], counts[first:end], strict=True))

    def _count_ipvs_connections(self) -> tuple[Int64Array, list[str], list[int]]:
        """Return the node, the task and the count of each pair with connections, in their order."""
        memory = self._memory
        pairs = np.empty(memory.run.connections.rows, np.int64)
        pairs = pairs[: memory.call(meters.write_ipvs_connection_pairs, pairs)]
        pairs, counts = np.unique(pairs, return_counts=True)
        node_ids, server_ids = np.divmod(pairs, memory.run.servers.rows)
        tasks = np.full(memory.run.servers.rows, "", object)
        tasks[list(memory.builder.server_ids.values())] = list(memory.builder.server_ids)
        is_task = tasks.astype(bool)[server_ids]  # The others stand in for reused addresses.
        return node_ids[is_task], tasks[server_ids[is_task]].tolist(), counts[is_task].tolist()

    def _get_conntrack_node(self, node: str) -> ConntrackNode:
        flow_tables = self._memory.topology.flow_tables
        return conntrack_node_at(flow_tables.table.memory, flow_tables.node_ids[node])
