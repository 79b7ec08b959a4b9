"""Resolves the row IDs in a recorded failure to the names of services, nodes and devices."""

from __future__ import annotations

from collections.abc import Iterator, Set
from functools import cached_property
from itertools import groupby, islice
from typing import NamedTuple

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.model.names import parse_task_name
from netsim.network.stage import StageExecutionContext
from netsim.results.records.latency_components import LATENCY_COMPONENTS
from netsim.scenario.call_graph import iter_clients
from netsim.scenario.open_load import list_optional_endpoints
from netsim.scenario.problems import format_key_path
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.targets import Target, TargetGroup
from netsim.simulation.dataplane.handlers.devices.skb import get_hop
from netsim.simulation.dataplane.setup.builder import TableBuilder
from netsim.simulation.dataplane.setup.client import SimulatedClient
from netsim.simulation.dataplane.setup.server import SimulatedServer
from netsim.simulation.dataplane.tables import HopRow, RunState
from netsim.simulation.dataplane.tables.ids import ConnectionRoutesId, RouteId, StageId


class Call(NamedTuple):
    """The two ends of a call.

    Attributes:
        client: The caller's pool and settings.
        caller: The service that makes the call, or else the workload.
        callee: The service that is called.
        server: The task that the call was sent to, if any.
        entry_node: The node through which it enters the swarm, if it comes from outside.
    """

    client: SimulatedClient
    caller: str
    callee: str
    server: SimulatedServer | None
    entry_node: str | None

    @property
    def nodes(self) -> tuple[str, ...]:
        """The node at which the call starts or enters the swarm, and that of its server."""
        first = self.entry_node or self.client.node
        return (first, self.server.node) if self.server else (first,)


class RowNames:
    """Finds the object behind a row ID."""

    def __init__(self, builder: TableBuilder) -> None:
        self._builder = builder
        self.topology = builder.topology
        self._tasks: dict[int, str] = {}
        # A route never changes, and many failures share it.
        self._entry_nodes: dict[RouteId, str | None] = {}
        self._devices: dict[RouteId, tuple[str, ...]] = {}

    @cached_property
    def nodes(self) -> dict[int, str]:
        """The names of the nodes."""
        return {row: name for name, row in self._builder.node_ids.items()}

    @cached_property
    def links(self) -> dict[int, str]:
        """The names of the links."""
        return {row: name for name, row in self._builder.link_ids.items()}

    @cached_property
    def client_paths(self) -> dict[tuple[object, Target | TargetGroup], str]:
        """The scenario key of the first call or workload, by its caller and its target."""
        paths: dict[tuple[object, Target | TargetGroup], str] = {}
        for path, source, spec in iter_clients(self.topology.model.scenario):
            for caller in (path[1], source):
                paths.setdefault((caller, spec.to), format_key_path(path))
        return paths

    @cached_property
    def optional_endpoints(self) -> dict[str, Set[str]]:
        """For each workload, the endpoints that it reaches only through an optional call."""
        scenario = self.topology.model.scenario
        return {name: list_optional_endpoints(scenario, name) for name in scenario.workloads}

    def get_task_name(self, server_id: int) -> str:
        """Return the name of a task, or "" for an external host or an unused address."""
        ids = self._builder.server_ids
        if len(self._tasks) < len(ids):
            new = islice(reversed(ids.items()), len(ids) - len(self._tasks))
            self._tasks.update({row: name for name, row in new})
        return self._tasks.get(server_id, "")

    def get_server(self, server_id: int) -> SimulatedServer:
        """Return the task with this ID."""
        return self.topology.servers[self.get_task_name(server_id)]

    def get_call(self, run: RunState, workload: str, client_id: int, routes_id: int) -> Call:
        """Return the call that a client made for `workload` over the given routes, if any."""
        servers = self.topology.servers
        server = None
        entry_node = None
        client, network = self._builder.client_and_network_by_row[client_id]
        if routes_id != NULL_ROW_INDEX:
            routes = run.connection_routes_table[ConnectionRoutesId(routes_id)]
            server = servers.get(self.get_task_name(routes.server_id))
            if client.node not in self.topology.model.nodes:
                entry_node = self._find_entry_node(run, routes.request_route_id)
        backend = server or servers.get(next(iter(client.get_backends(network).names), ""))
        callee = backend.task.endpoint if backend else client.target.name
        if routes_id != NULL_ROW_INDEX and routes.external_host_id != NULL_ROW_INDEX:
            host = list(self._builder.external_host_ids)[routes.external_host_id]
            callee = parse_task_name(host).endpoint
        is_call = client.source in servers and not isinstance(client.spec, WorkloadSpec)
        caller = servers[client.source].task.endpoint if is_call else workload
        return Call(client, caller, callee, server, entry_node)

    def _find_entry_node(self, run: RunState, route_id: RouteId) -> str | None:
        if route_id not in self._entry_nodes:
            hops = _iter_hops(run, route_id)
            first = next((h for h in hops if h.context == StageExecutionContext.SOFTIRQ), None)
            self._entry_nodes[route_id] = (
                None if first is None else self.nodes[first.link_or_node_id]
            )
        return self._entry_nodes[route_id]

    def list_devices(self, run: RunState, routes_id: int) -> tuple[str, ...]:
        """Return the kernel stages and links that a request passes on the given routes."""
        if routes_id == NULL_ROW_INDEX:
            return ()
        route_id = run.connection_routes_table[ConnectionRoutesId(routes_id)].request_route_id
        if route_id not in self._devices:
            self._devices[route_id] = self._name_devices(run, route_id)
        return self._devices[route_id]

    def _name_devices(self, run: RunState, route_id: RouteId) -> tuple[str, ...]:
        def name_stages(first: StageId, count: int) -> list[str]:
            stages = (run.stages[each] for each in StageId.range(first, first + count))
            return [LATENCY_COMPONENTS[stage.component] for stage in stages]

        route = run.routes[route_id]
        names = name_stages(route.first_send_stage_id, route.send_stage_count)
        for hop in _iter_hops(run, route_id):
            if hop.context == StageExecutionContext.LINK:
                names.append(self.links[hop.link_or_node_id])
            elif hop.context == StageExecutionContext.SOFTIRQ:
                names += name_stages(hop.first_stage_id, hop.stage_count)
        return tuple(name for name, _ in groupby(names))


def _iter_hops(run: RunState, route_id: RouteId) -> Iterator[HopRow]:
    route = run.routes[route_id]
    return (get_hop(run, route, index) for index in range(route.hop_count))
