"""Builds the rows of the data plane's tables, especially those of servers."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import accumulate, islice
from weakref import proxy

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.model.bridge_mtus import list_oversize_bridges
from netsim.network.model.mtu_checks import find_routing_mesh_path_mtu_bytes
from netsim.results.records.latency_components import COLUMN_BY_LATENCY_COMPONENT
from netsim.simulation.dataplane.setup.backend_sets import BackendSet
from netsim.simulation.dataplane.setup.client_rows import ClientRowBuilder
from netsim.simulation.dataplane.setup.health_checks import add_health_checks
from netsim.simulation.dataplane.setup.machine_rows import add_links, add_nodes
from netsim.simulation.dataplane.setup.server import SimulatedServer
from netsim.simulation.dataplane.setup.server_rows import (
    add_cpu_quota,
    add_life_cycle,
    add_url_route_handler_rows,
    get_server_row_template,
)
from netsim.simulation.dataplane.setup.sessions import add_sessions
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.setup.workloads import WorkloadSenders
from netsim.simulation.dataplane.tables.ids import ServerId

#: With more pairs of an external client and an entry node, some forget the path MTU early.
MAX_PATH_MTU_CACHE_ENTRIES = 2**18


class TableBuilder(ClientRowBuilder):
    """Converts a run's nodes, links, tasks and callers to integer tables for compiled code."""

    def __init__(self, topology: Topology) -> None:
        super().__init__(topology)
        self.max_calls_per_request = 1
        self.path_mtu_cache_size = 0
        model = topology.model
        if find_routing_mesh_path_mtu_bytes(model) or list_oversize_bridges(model):
            pairs = model.outside.clients * len(self.node_ids)
            self.path_mtu_cache_size = min(pairs, MAX_PATH_MTU_CACHE_ENTRIES)
        self.path_mtu_cache_offset = self.int_lists.add([0] * (2 * self.path_mtu_cache_size))
        self._add_new_resources()
        add_links(self)
        add_nodes(self)
        self._add_servers(list(topology.servers.values()))
        self.workload_sources = WorkloadSenders(proxy(self))  # A proxy avoids a reference cycle.
        add_sessions(self)
        self._add_probe_rows()
        self._add_rows_for_shared_dns_names()

    def count_rows_of_largest_fan_out(self) -> int:
        """Return the rows for all calls of a request, and for all connections of a channel."""
        pools = self.largest_pool_by_channel_backends.items()
        subchannels = max((len(backends.names) + pool for backends, pool in pools), default=0)
        return 4 * (self.max_calls_per_request + subchannels)

    def add_runtime_server(self, server: SimulatedServer, grown_sets: Sequence[BackendSet]) -> None:
        """Add the table rows for a task that was created during the run, and for its calls.

        `grown_sets` are the backend lists that the task has joined. Callers that discover these
        backends through the Swarm API get a connection pool to the task.
        """
        self._add_new_resources()
        self.server_ids[server.name] = ServerId(len(self.servers))
        self._add_servers([server])
        self.workload_sources.create_task_clients(server.task)
        for backends in grown_sets:
            for client in self.topology.discovering_clients.get(backends, ()):
                self._add_discovered_backend_rows(client)
        self._add_probe_rows()
        self._add_rows_for_shared_dns_names()

    def _add_new_resources(self) -> None:
        by_name = self.topology.resources.by_name
        new_count = len(by_name) - len(self.resources)
        resources = list(islice(reversed(by_name.values()), new_count))[::-1]
        kinds = {resource.kind for resource in resources}
        rows = {
            kind: self.resources.make_template(
                wait_latency_component=COLUMN_BY_LATENCY_COMPONENT.get(f"queue:{kind}", 0)
            )
            for kind in kinds
        }
        self.resources.extend([rows[resource.kind] for resource in resources])

    def _add_servers(self, servers: Sequence[SimulatedServer]) -> None:
        """Add table rows for these tasks, and for the connection pools of their outgoing requests.

        Tasks send requests to call other services and to deliver queue messages.
        """
        call_counts = [len(server.call_clients) for server in servers]
        first_client_ids = accumulate(call_counts, initial=len(self.clients))
        self.add_clients([client for server in servers for client in server.call_clients])
        works = list(map(self._add_handlers, servers, first_client_ids))
        self.servers.extend(
            [get_server_row_template(self, server) for server in servers],
            entity_key=[server.entity_key for server in servers],
            node_id=[self.node_ids[server.node] for server in servers],
            first_url_route_handler_id=works,
            quota_id=[
                NULL_ROW_INDEX if server.quota_ps is None else add_cpu_quota(self, server.quota_ps)
                for server in servers
            ],
            life_cycle_id=[add_life_cycle(self, server) for server in servers],
            resource_counters_id=[server.worker_pool.row_id for server in servers],
            thread_counters_id=[
                server.thread_pool.row_id if server.thread_pool else NULL_ROW_INDEX
                for server in servers
            ],
            is_listening=[server.name not in self.topology.runtime_tasks for server in servers],
            connection_and_dns_limits_id=[
                self.task_limit_ids.get(server.name, NULL_ROW_INDEX) for server in servers
            ],
        )
        add_health_checks(self, servers)
        for server in servers:
            for client in server.call_clients:
                if client.members:
                    self._add_member_rows(client)
        # The rows of replicas are filled together only if they are added together.
        pools = (x for server in servers for own in server.backend_clients.values() for x in own)
        self.add_clients([x for x in pools if x and x not in self.client_ids])
        for server in servers:
            for client in server.backend_clients:
                self._add_discovered_backend_rows(client)
        for queue_key, clients in self.topology.deliveries.items():
            key = "consumers", queue_key
            if len(clients) > self.int_lists.get_length(key):
                self.add_clients([client for client in clients if client not in self.client_ids])
                rows = [self.client_ids[client] for client in clients]
                self.enqueue_row_update(
                    "message_queues",
                    self.queue_ids[queue_key],
                    consumer_client_ids_offset=self.int_lists.store(key, rows),
                    consumer_count=len(rows),
                )

    def _add_handlers(self, server: SimulatedServer, first_client_id: int) -> int:
        """Add the rows of a server's limits and URL routes, and return that of its first route."""
        if server.call_clients:
            self.max_calls_per_request = max(
                self.max_calls_per_request,
                sum(client.calls_per_request for client in server.call_clients),
            )
        if self._get_max_connections(server.task):
            self._get_or_create_task_limits_row_id(server.name)
        return add_url_route_handler_rows(self, server, first_client_id)
