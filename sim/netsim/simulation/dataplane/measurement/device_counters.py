"""Connects the devices of `netsim.network.devices` to the counters of a running data plane.

Traffic is counted per hop, so that one increment covers all its devices. Reading a counter adds up
the hops, and never writes to the simulation.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Mapping
from itertools import pairwise

import numpy as np
import numpy.typing as npt

from netsim.core.jit.records import NULL_ROW_INDEX, view_table_rows_as_numpy
from netsim.core.time_units import PS_PER_S
from netsim.network.devices import Host
from netsim.network.devices.counters import CpuCounters, LinkCounters, Traffic
from netsim.network.linux.conntrack.layout import (
    ConntrackNode,
    IpvsBalancer,
    TrackedFlow,
    conntrack_node_at,
)
from netsim.network.stage import CPU_CONTEXTS
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.handlers.cpu.eevdf import compute_cpu_time_since_dispatch_ps
from netsim.simulation.dataplane.handlers.cpu.run_queue import compute_core_load_score, get_core
from netsim.simulation.dataplane.tables.ids import ResourceId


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
        self._memory = plane.memory

    def read_traffic(self, node: str, device: str, network: str, direction: str) -> Traffic:
        """Return the packets and bytes that have passed one of a node's virtual network devices.

        Args:
            node: The node's name.
            device: The kind of device, such as "vxlan" or "nat.snat".
            network: The Docker network's name, or "" for all networks.
            direction: "inbound" or "outbound" as seen from the container, or "" for both.
        """
        memory = self._memory
        packets = 0
        size_bytes = 0
        hops = self._select_hops(memory.builder.node_ids[node])
        columns = ["first_stage_id", "passed_packet_count", "passed_payload_bytes"]
        for first_stage_id, count, payload_bytes in hops[columns].tolist():
            for key in memory.builder.route_tables.device_counters[first_stage_id]:
                is_selected = network in ("", key.network) and direction in ("", key.direction)
                if key.device == device and is_selected:
                    packets += count
                    size_bytes += payload_bytes + count * key.header_bytes
        return Traffic(packets, size_bytes)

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
        memory = self._memory
        flow_tables = self._memory.topology.flow_tables
        rows = memory.view_table("connections", tables.ConnectionRow)
        cells = flow_tables.table.memory
        rows = rows[
            (rows["reference_count"] > 0) & (rows["is_closed"] == 0) & (rows["flow_id"] >= 0)
        ]
        flow_ids = rows["flow_id"]
        fields = TrackedFlow.PLACES
        has_backend = cells[flow_ids + fields["dest_id"]] != NULL_ROW_INDEX
        active = np.flatnonzero(has_backend & (cells[flow_ids + fields["active"]] == 1))
        balancer_ids = cells[flow_ids[active] + fields["balancer_id"]]
        is_here = cells[balancer_ids + IpvsBalancer.PLACES["node_id"]] == flow_tables.node_ids[node]
        counts = Counter(
            memory.run.connection_routes_table[connection_routes_id].server_id
            for connection_routes_id in rows["connection_routes_id"][active[is_here]].tolist()
        )
        return {
            task: counts[row] for task, row in memory.builder.server_ids.items() if row in counts
        }

    def _select_hops(self, node_id: int) -> npt.NDArray[np.void]:
        memory = self._memory
        # Compiled code appends hops, so `free` is the number of rows in use.
        rows = view_table_rows_as_numpy(memory.cells, memory.run.hops, 0, memory.run.hops.free)
        hops = rows.ravel().view(tables.HopRow.DTYPE)
        hops = hops[hops["link_or_node_id"] == node_id]
        return np.asarray(hops[np.isin(hops["context"], CPU_CONTEXTS)])

    def _get_conntrack_node(self, node: str) -> ConntrackNode:
        flow_tables = self._memory.topology.flow_tables
        return conntrack_node_at(flow_tables.table.memory, flow_tables.node_ids[node])
