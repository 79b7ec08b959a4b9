"""Tests that routes filled in from a pattern equal routes built stage by stage."""

from __future__ import annotations

from itertools import product
from random import Random
from typing import Any

import pytest

from netsim.analysis.inputs.loading import load, loads
from netsim.core.errors import EngineError
from netsim.network.build import build_model
from netsim.network.linux.conntrack.layout import SERVER_NAMESPACE_INDEX, namespace_at
from netsim.network.stage import PacketStage, StageExecutionContext
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.handlers.devices.skb import get_hop
from netsim.simulation.dataplane.setup.connection_routes import SANDBOX_NETNS, ConnectionRoutes
from netsim.simulation.dataplane.setup.packed_routes import (
    pack_hop,
    pack_route_ends,
)
from netsim.simulation.dataplane.setup.route import MAX_CONSECUTIVE_STAGES, RouteHop
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import RouteIdsByPacketKind
from tests.helpers import REPO_ROOT
from tools.examples import EXAMPLE_FILES

#: Of a scenario with more routes, a random sample of about this size is compared.
MAX_COMPARED_ROUTES = 2000
MIXED_NODES = """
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


SCENARIO_PATHS = {
    path.stem: path
    for path in [
        *EXAMPLE_FILES.values(),
        REPO_ROOT / "benchmarks" / "chain.yaml",
    ]
    if path.stem not in ("address-exhaustion", "hot-uplink", "mtu-blackhole", "three-zones")
}


def build_expected_rows(
    memory: DataPlaneMemory, connection_routes: ConnectionRoutes
) -> list[tuple[int, ...]]:
    """Return the route and hop rows of routes that were built stage by stage."""
    route_tables = memory.builder.route_tables
    rows = []
    for name in RouteIdsByPacketKind.PLACES:
        route = getattr(connection_routes, name.removesuffix("_route_id"))
        rows += [
            (len(route.hops), *route_tables.build_route_fields(pack_route_ends(route))),
            *(route_tables.build_hop_fields(pack_hop(hop)) for hop in route.hops),
        ]
    return rows


def read_fields(row: Any) -> tuple[int, ...]:
    return tuple(getattr(row, name) for name in row.ROW.FIELDS)


def read_route_rows(memory: DataPlaneMemory, connection_routes_id: int) -> list[tuple[int, ...]]:
    """Return the route and hop rows of a route set in the data plane's memory."""
    run = memory.run
    rows = []
    for name in RouteIdsByPacketKind.PLACES:
        route = run.routes[getattr(run.connection_routes_table[connection_routes_id], name)]
        hops = [get_hop(run, route, index) for index in range(route.hop_count)]
        rows += [read_fields(row) for row in (route, *hops)]
    return rows


def read_conntrack_path(
    memory: DataPlaneMemory, connection_routes_id: int
) -> list[tuple[int, int]]:
    """Return the node of each namespace that tracks a SYN, and whether it has IPVS."""
    table = memory.topology.flow_tables.table.memory
    first = memory.run.connection_routes_table[connection_routes_id].conntrack_namespace_list_id
    ids = [
        namespace_id
        for namespace_id in table[first : first + SERVER_NAMESPACE_INDEX].tolist()
        if namespace_id
    ]
    return [
        (namespace_at(table, namespace_id).node_id, namespace_at(table, namespace_id).has_ipvs)
        for namespace_id in ids
    ]


@pytest.mark.slow
def test_routes_that_an_earlier_run_built_for_other_nodes_give_the_same_rows() -> None:
    scenario = loads(MIXED_NODES, "mixed")
    model = build_model(scenario)

    def build_all_routes(step: int) -> dict[tuple[int, int, int], list[tuple[int, ...]]]:
        memory = DataPlaneMemory(Topology(scenario, model, 1, 0))
        rows = {}
        for reach_id, (client, network) in enumerate(memory.builder.client_and_network_by_reach):
            reach = client.get_reachability(network)
            ends = product(range(max(1, len(reach.entry_nodes))), range(len(reach.candidates)))
            for entry, backend in list(ends)[::step]:
                memory.build_routes(reach_id, entry, backend)
                routes_id = memory.run.connection_routes_table.free - 1
                rows[reach_id, entry, backend] = read_route_rows(memory, routes_id)
        return rows

    alone = build_all_routes(1)
    model.packet_routes.clear()
    build_all_routes(-1)

    assert build_all_routes(1) == alone


@pytest.mark.parametrize("scenario_name", [*SCENARIO_PATHS, "mixed"])
@pytest.mark.slow
@pytest.mark.sample(every=5)
def test_pattern_routes_equal_routes_built_stage_by_stage(scenario_name: str) -> None:
    scenario = (
        load(SCENARIO_PATHS[scenario_name])
        if scenario_name in SCENARIO_PATHS
        else loads(MIXED_NODES, "mixed")
    )
    memory = DataPlaneMemory(Topology(scenario, build_model(scenario), 1, 0))
    builder = memory.builder
    nodes = memory.topology.flow_tables.node_ids
    namespaces: dict[tuple[str, ...], set[int]] = {}
    reaches = (x.get_reachability(network) for x, network in builder.client_and_network_by_reach)
    count = sum(max(1, len(x.entry_nodes)) * len(x.candidates) for x in reaches)
    share = MAX_COMPARED_ROUTES / max(1, count)
    rng = Random(1)
    for reach_id, (client, network) in enumerate(builder.client_and_network_by_reach):
        reachability = client.get_reachability(network)
        for entry_index in range(max(1, len(reachability.entry_nodes))):
            for candidate_index, name in enumerate(reachability.candidates):
                if rng.random() > share:
                    continue
                memory.build_routes(reach_id, entry_index, candidate_index)
                connection_routes_id = memory.run.connection_routes_table.free - 1
                entry = reachability.entry_nodes[entry_index] if reachability.entry_nodes else None
                connection_routes = ConnectionRoutes(
                    builder.topology.model,
                    reachability,
                    client.source,
                    name,
                    entry,
                    udp=client.is_udp,
                )
                assert read_route_rows(memory, connection_routes_id) == build_expected_rows(
                    memory, connection_routes
                )
                conntrack_entries = connection_routes.conntrack_path.entries
                assert read_conntrack_path(memory, connection_routes_id) == [
                    (nodes[node], kind == SANDBOX_NETNS) for node, kind in conntrack_entries
                ]
                assert memory.run.connection_routes_table[
                    connection_routes_id
                ].server_id == builder.server_ids.get(name, -1)
                for position, (node, kind) in enumerate(conntrack_entries):
                    owner = reachability.network if kind == SANDBOX_NETNS else ""
                    first = (
                        memory.run.connection_routes_table[
                            connection_routes_id
                        ].conntrack_namespace_list_id
                        + position
                    )
                    namespace_id = int(memory.topology.flow_tables.table.memory[first])
                    namespaces.setdefault((node, kind, owner), set()).add(namespace_id)
    assert all(len(ids) == 1 for ids in namespaces.values())
    assert len(set.union(set(), *namespaces.values())) == len(namespaces)


def test_hop_with_too_many_stages_is_refused() -> None:
    stage = PacketStage("bridge", "node-1", StageExecutionContext.SOFTIRQ, None, fixed_ps=1)
    hop = RouteHop(stage, 0, 1448)
    for _ in range(MAX_CONSECUTIVE_STAGES):
        hop.try_merge_stage(stage, 0)

    with pytest.raises(EngineError):
        _ = hop.packed_stages
