"""Ways filled in from a pattern are those that are made stage by stage: the same numbers, for every pair of nodes."""

from __future__ import annotations

from pathlib import Path

import pytest

from netsim.analysis.loading import load, loads
from netsim.network.build import build_model
from netsim.network.linux.conntrack.layout import MAX_NAMESPACES_PER_FLOW, namespace_at
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.memory import DataPlaneMemory
from netsim.simulation.dataplane.setup.connection_routes import ConnectionRoutes
from netsim.simulation.dataplane.setup.flow_tables import SANDBOX_NETNS, TASK_NETNS
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import RouteIds

ROOT = Path(__file__).parents[3]
FIELDS = tables.HopRow.PLACES["cached_payload_bytes"]  # what follows is remembered of the last unit
MIXED = """
netsim: 1
name: mixed
duration: 10ms
nodes:
  m: {role: manager, cores: 2}
  w: {count: 3, cores: 2, nic: {rate: 25Gbit}}
  v: {count: 2, cores: 1, profile: tuned, nic: {mtu: 9000}}
networks: {n: {driver: overlay}, e: {driver: overlay, encrypted: true}}
services:
  web: {replicas: 6, networks: [n, e], ports: ["80:80", {published: 81, target: 81, mode: host}],
    calls: [{to: db}]}
  db: {replicas: 8, networks: [e]}
load:
  a: {from: outside, to: "web:80", users: 1, think_time: 1ms}
  b: {from: outside, to: "web:81", users: 1, think_time: 1ms}
  d: {from: db, to: outside, users: 1, think_time: 1ms}
  c: {from: web, to: web, users: 1, think_time: 1ms}
"""


FILES = {
    path.stem: path
    for path in [*sorted((ROOT / "scenarios").glob("*.yaml")), ROOT / "benchmarks" / "chain.yaml"]
    if path.stem not in ("address-exhaustion", "mtu-blackhole")
}


def expected(memory: DataPlaneMemory, ways: ConnectionRoutes) -> list[tuple[int, ...]]:
    """What stands in the rows of all routes, and of their visits."""
    routes, found = memory.builder.route_tables, []
    for name in RouteIds.PLACES:
        route = getattr(ways, name)
        found += [
            (len(route.hops), *routes.build_route_fields(route)),
            *(routes.build_hop_fields(visit) for visit in route.hops),
        ]
    return found


def made(memory: DataPlaneMemory, way: int) -> list[tuple[int, ...]]:
    """The same of ways in memory."""
    run, found = memory.run, []
    for name in RouteIds.PLACES:
        route = run.routes.first + getattr(memory.run.route_sets[way], name) * tables.RouteRow.WIDTH
        visits = int(memory.cells[route])
        found.append(tuple(memory.cells[route : route + tables.RouteRow.WIDTH].tolist()))
        for visit in memory.cells[route + tables.RouteRow.WIDTH :][:visits].tolist():
            row = run.hops.first + visit * tables.HopRow.WIDTH
            found.append(tuple(memory.cells[row : row + FIELDS].tolist()))
    return found


def passed(memory: DataPlaneMemory, way: int) -> list[tuple[int, int]]:
    """At which nodes a SYN gets an entry, and whether a balancer is there."""
    table = memory.topology.flow_tables.table.memory
    first = memory.run.route_sets[way].namespace_set_id
    ids = [one for one in table[first : first + MAX_NAMESPACES_PER_FLOW].tolist() if one]
    return [(namespace_at(table, one).node_id, namespace_at(table, one).has_ipvs) for one in ids]


@pytest.mark.parametrize("scenario_name", [*FILES, "mixed"])
def test_ways_by_pattern_are_those_made_stage_by_stage(scenario_name: str) -> None:
    scenario = load(FILES[scenario_name]) if scenario_name in FILES else loads(MIXED, "mixed")
    memory = DataPlaneMemory(Topology(scenario, build_model(scenario), 1, 0))
    builder, nodes = memory.builder, memory.topology.flow_tables.node_ids
    namespaces: dict[tuple[str, ...], set[int]] = {}
    for row, (client, network) in enumerate(builder.client_and_network_by_row):
        reach = client.get_reachability(network)
        for via in range(max(1, len(reach.entry_nodes))):
            for cand, name in enumerate(reach.candidates):
                memory.build_routes(row, via, cand)
                way = memory.run.route_sets.free - 1
                entry = reach.entry_nodes[via] if reach.entry_nodes else None
                ways = ConnectionRoutes(
                    builder.topology.model,
                    reach,
                    client.source,
                    name,
                    entry,
                    client.settings.is_udp,
                )
                assert made(memory, way) == expected(memory, ways)
                met = ways.conntrack_path.entries
                assert passed(memory, way) == [
                    (nodes[node], kind == SANDBOX_NETNS) for node, kind in met
                ]
                assert memory.run.route_sets[way].server_id == builder.server_ids.get(name, -1)
                for place, (node, kind) in enumerate(met):
                    where = {SANDBOX_NETNS: reach.network, TASK_NETNS: name}.get(kind, "")
                    first = memory.run.route_sets[way].namespace_set_id + place
                    found = int(memory.topology.flow_tables.table.memory[first])
                    namespaces.setdefault((node, kind, where), set()).add(found)
    assert all(len(found) == 1 for found in namespaces.values())
    assert len(set.union(set(), *namespaces.values())) == len(namespaces)
