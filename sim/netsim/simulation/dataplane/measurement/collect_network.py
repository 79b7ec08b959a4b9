"""Reads the counters of all network devices at the end of a run, with array operations."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import Any, NamedTuple

import numpy as np

from netsim.core.arrays import Int64Array
from netsim.core.grouping import group_by_key
from netsim.core.jit.records import Row, view_table_rows_as_numpy
from netsim.network.devices import VxlanTunnel
from netsim.network.devices.base import Direction
from netsim.network.linux.conntrack.layout import ConntrackNode
from netsim.network.model.links import iter_link_groups
from netsim.network.node import OUTSIDE_ENDPOINT
from netsim.network.stage import CPU_CONTEXTS, StageExecutionContext
from netsim.results.records.latency_components import LatencyComponent
from netsim.results.records.network import (
    BackendCounters,
    DeviceTotals,
    NetworkRecord,
    TableCounters,
)
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.tables.routes import HOP_IDS_PER_ROUTE_ROW

MAX_USERS_PER_LINK = 5
_DIRECTIONS = ("request", "response")
_CRYPTO_STAGES: dict[tuple[str, str], int] = {
    ("ipsec", Direction.OUTBOUND): LatencyComponent.ESP_ENCRYPT,
    ("ipsec", Direction.INBOUND): LatencyComponent.ESP_DECRYPT,
    **{("vpn", direction): LatencyComponent.VPN for direction in Direction},
}


class _Crossings(NamedTuple):
    """The traffic of routes on links. Each array has a value for each link of each route.

    `rows` are rows of the connection routes, and `senders` the nodes that sent the packets last, or
    -1. `overlays` are positions in the model's networks, or -1 outside of a tunnel.
    """

    links: Int64Array
    rows: Int64Array
    directions: Int64Array
    overlays: Int64Array
    senders: Int64Array
    wire_bytes: Int64Array


def collect_network_record(memory: DataPlaneMemory) -> NetworkRecord:
    """Return the counters of the links, tunnels, NAT tables, IPVS and backends."""
    counters = memory.view_table("resources", tables.ResourceCounters)
    links = memory.view_table("links", tables.LinkTransmitQueue)
    packets = counters["sent_packet_count"][links["resource_counters_id"]].tolist()
    crossings = _Crossings(*np.hstack(list(_follow_routes(memory))))
    server_ids = _group_servers(memory)
    flow_tables = memory.topology.flow_tables
    fields = [ConntrackNode.PLACES[name] for name in TableCounters._fields]
    cells = flow_tables.table.memory[np.add.outer(list(flow_tables.node_ids.values()), fields)]
    return NetworkRecord(
        dict(zip(memory.builder.link_ids, packets, strict=True)),
        _rank_link_users(memory, crossings, server_ids),
        _sum_traffic_between_zones(memory, crossings),
        _sum_device_traffic(memory),
        dict(zip(flow_tables.node_ids, map(TableCounters._make, cells.tolist()), strict=True)),
        _collect_backends(memory, server_ids),
    )


def _group_positions(keys: Int64Array) -> list[Int64Array]:
    """Return the positions at which each distinct key occurs."""
    order = np.argsort(keys, kind="stable")
    return np.split(order, np.flatnonzero(np.diff(keys[order])) + 1) if len(keys) else []


def _sum_by_columns(values: Int64Array, *columns: Int64Array) -> Int64Array:
    """Return the distinct combinations of columns with numbers from -1, and their sums below."""
    shape = [column.max(initial=0) + 2 for column in columns]
    flat = np.ravel_multi_index([column + 1 for column in columns], shape)
    keys, positions = np.unique(flat, return_inverse=True)
    sums = np.bincount(positions, values).astype(np.int64)
    return np.vstack([np.array(np.unravel_index(keys, shape)) - 1, sums])


def _view_used_rows(memory: DataPlaneMemory, name: str, row_class: type[Row]) -> Any:
    """Return a table to which compiled code appends, so that `free` is its number of rows."""
    table = getattr(memory.run, name)
    rows = view_table_rows_as_numpy(memory.cells, table, 0, table.free)
    return rows.ravel().view(row_class.DTYPE)


def _view_connection_routes(memory: DataPlaneMemory) -> Any:
    return _view_used_rows(memory, "connection_routes_table", tables.ConnectionRoutesRow)


def _group_servers(memory: DataPlaneMemory) -> dict[str, Int64Array]:
    """Return the server IDs of each service. Its tasks have one latency meter in common."""
    names = list(memory.builder.server_ids)
    servers = memory.topology.servers
    ids = np.fromiter(memory.builder.server_ids.values(), np.int64)
    meters = memory.view_table("servers", tables.ServerRow)["latency_counters_id"][ids]
    return {servers[names[at[0]]].task.endpoint: ids[at] for at in _group_positions(meters)}


def _collect_backends(
    memory: DataPlaneMemory, server_ids: dict[str, Int64Array]
) -> dict[str, BackendCounters]:
    servers = memory.view_table("servers", tables.ServerRow)
    counters = memory.view_table("resources", tables.ResourceCounters)
    tasks = np.empty(len(servers), object)  # Some rows are placeholders without a task.
    tasks[list(memory.builder.server_ids.values())] = list(memory.builder.server_ids)
    columns = (
        tasks,
        np.array(list(memory.builder.node_ids), object)[servers["node_id"]],
        counters["wait_count"][servers["resource_counters_id"]],
        servers["accepted_connection_count"],
    )
    return {
        name: BackendCounters(*(column[ids].tolist() for column in columns))
        for name, ids in server_ids.items()
    }


def _find_overlay_after_stages(memory: DataPlaneMemory) -> Int64Array:
    """Return the network in whose tunnel a packet leaves a hop, or -1, by the hop's first stage."""
    numbers = {name: number for number, name in enumerate(memory.topology.model.networks)}
    overlays = np.full(memory.run.stages.free + 1, -1)
    for stage_id, keys in memory.builder.route_tables.device_counters.items():
        for key in keys:
            if (key.device, key.direction) == (VxlanTunnel.counter_name, Direction.OUTBOUND):
                overlays[stage_id] = numbers[key.network]
    return overlays


def _follow_routes(memory: DataPlaneMemory) -> Iterator[Int64Array]:
    """Walk along all used routes at once, and yield the fields of `_Crossings` at each step."""
    hops = _view_used_rows(memory, "hops", tables.HopRow)
    routes = _view_connection_routes(memory)
    route_rows = _view_used_rows(memory, "routes", tables.RouteRow)
    hop_ids = route_rows.view(np.int32)
    overlay_by_stage = _find_overlay_after_stages(memory)
    for direction, name in enumerate(_DIRECTIONS):
        rows = np.flatnonzero(routes[f"{name}_packet_count"])
        packets, payload_bytes, route_ids = (
            routes[f"{name}_{field}"][rows]
            for field in ("packet_count", "payload_bytes", "route_id")
        )
        starts = (route_ids + 1) * HOP_IDS_PER_ROUTE_ROW
        counts = route_rows["hop_count"][route_ids]
        overlays, senders = np.full((2, len(rows)), -1)
        for step in range(-1, counts.max(initial=0)):  # The sender's hop is stored last.
            ids = hop_ids[starts + step % (counts + 1)]
            contexts = hops["context"][ids]
            places = hops["link_or_node_id"][ids]
            is_cpu = np.isin(contexts, CPU_CONTEXTS)
            overlays[is_cpu & (places != senders)] = -1
            found = overlay_by_stage[hops["first_stage_id"][ids]]
            np.copyto(overlays, found, where=is_cpu & (found >= 0))
            np.copyto(senders, places, where=is_cpu)
            wire_bytes = payload_bytes + packets * hops["overhead_bytes"][ids]
            fields = places, rows, np.full_like(rows, direction), overlays, senders, wire_bytes
            selected = np.flatnonzero((contexts == StageExecutionContext.LINK) & (step < counts))
            yield np.array([field[selected] for field in fields])


def _identify_servers(
    memory: DataPlaneMemory, server_ids: dict[str, Int64Array]
) -> tuple[list[str], Int64Array]:
    """Return the names of services and hosts, and the position of each connection route's."""
    scenario = memory.topology.scenario
    routes = _view_connection_routes(memory)
    # The last element of each array serves the rows that have no such ID.
    by_server = np.full(memory.run.servers.rows + 1, -1)
    by_host = np.full(memory.run.external_hosts.rows + 1, -1)
    for number, ids in enumerate(server_ids.values()):
        by_server[ids] = number
    for number, name in enumerate(scenario.external, len(server_ids)):
        hosts = scenario.list_external_hosts(name)
        by_host[[memory.builder.external_host_ids[host] for host in hosts]] = number
    names = [*server_ids, *scenario.external, OUTSIDE_ENDPOINT, ""]
    numbers = np.maximum(by_server[routes["server_id"]], by_host[routes["external_host_id"]])
    numbers[routes["destination_hash"] == -1] = len(names) - 2  # See `get_target_node`.
    return names, numbers


def _rank_link_users(
    memory: DataPlaneMemory, crossings: _Crossings, server_ids: dict[str, Int64Array]
) -> dict[str, list[tuple[str, str, str, int]]]:
    servers, server_by_row = _identify_servers(memory, server_ids)
    users = server_by_row[crossings.rows], crossings.directions, crossings.overlays
    sums = _sum_by_columns(crossings.wire_bytes, crossings.links, *users)
    sums = sums[:, np.lexsort((-sums[-1], sums[0]))]
    ranks = np.arange(sums.shape[1]) - np.searchsorted(sums[0], sums[0])
    links = list(memory.builder.link_ids)
    networks = [*memory.topology.model.networks, ""]
    return group_by_key(
        (links[link], (servers[server], _DIRECTIONS[direction], networks[overlay], size))
        for link, server, direction, overlay, size in sums.T[ranks < MAX_USERS_PER_LINK].tolist()
    )


def _sum_traffic_between_zones(
    memory: DataPlaneMemory, crossings: _Crossings
) -> dict[tuple[str | None, str | None], int]:
    """Add up the traffic on the last link before each node, and before the outside."""
    model = memory.topology.model
    link_ids = memory.builder.link_ids
    zones = {name: model.switch.zone_of(node) for name, node in model.nodes.items()}
    names = [None, *dict.fromkeys(zones.values())]
    zone_by_node = np.array([*map(names.index, zones.values()), 0])
    zone_by_link = np.full(len(link_ids), -1)
    for group in iter_link_groups(model):
        if (group.kind, group.direction) in (("node", "in"), ("outside", "out")):
            zone_by_link[link_ids[group.names[0]]] = names.index(zones.get(group.owner))
    ends = zone_by_node[crossings.senders], zone_by_link[crossings.links]
    sums = _sum_by_columns(crossings.wire_bytes, *ends).T.tolist()
    return {(names[source], names[target]): size for source, target, size in sums if target >= 0}


def _sum_device_traffic(memory: DataPlaneMemory) -> dict[tuple[str, str, str], DeviceTotals]:
    hops = _view_used_rows(memory, "hops", tables.HopRow)
    hops = hops[(hops["passed_packet_count"] > 0) & np.isin(hops["context"], CPU_CONTEXTS)]
    shape = len(memory.builder.node_ids), len(DeviceTotals._fields)
    totals: dict[tuple[str, str, str], Int64Array] = defaultdict(lambda: np.zeros(shape, np.int64))
    all_stages = _view_used_rows(memory, "stages", tables.StageRow)
    for same in map(hops.take, _group_positions(hops["first_stage_id"])):
        packets = same["passed_packet_count"]
        payload_bytes = same["passed_payload_bytes"]
        first = int(same["first_stage_id"][0])
        stages = all_stages[first : first + int(same["stage_count"][0])]
        for key in memory.builder.route_tables.device_counters[first]:
            component = _CRYPTO_STAGES.get((key.device, key.direction), -1)
            cost = stages[stages["component"] == component][:1]
            crypto_ps = packets * cost["per_packet_ps"].sum()
            crypto_ps += payload_bytes * cost["per_byte_fs"].sum() // 1000
            values = np.transpose([packets, payload_bytes + packets * key.header_bytes, crypto_ps])
            total = totals[key.device, key.network, str(key.direction)]
            np.add.at(total, same["link_or_node_id"], values)
    return {key: DeviceTotals(*totals[key].T.tolist()) for key in sorted(totals)}
