"""Builds the rows of the data plane's tables, especially those of servers and clients."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice
from typing import Any
from weakref import proxy

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.network.limits.max_connections import find_connection_cap
from netsim.network.model.entities import OUTSIDE_ENDPOINT
from netsim.network.model.mtu_checks import find_routing_mesh_path_mtu_bytes
from netsim.results.records.latency_components import COLUMN_BY_LATENCY_COMPONENT
from netsim.scenario.schema.connection import TCP_CONGESTION_ALGORITHMS
from netsim.scenario.schema.distributions import Distribution
from netsim.scenario.schema.targets import Target
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.commands import ReusedIpAddressOwner
from netsim.simulation.dataplane.keys import hash_name
from netsim.simulation.dataplane.random_streams import (
    DistributionKind,
)
from netsim.simulation.dataplane.setup.backend_sets import BackendSet
from netsim.simulation.dataplane.setup.client import SimulatedClient
from netsim.simulation.dataplane.setup.client_fields import (
    add_backend_policy,
    add_dns_cost,
    build_outgoing_call_fields,
    build_reachability_fields,
)
from netsim.simulation.dataplane.setup.connection_managers import (
    add_connection_manager,
    compute_dns_cache_time_ps,
)
from netsim.simulation.dataplane.setup.health_checks import add_health_check
from netsim.simulation.dataplane.setup.machine_rows import add_links, add_nodes
from netsim.simulation.dataplane.setup.route_rows import RouteTables
from netsim.simulation.dataplane.setup.route_templates import RouteTemplateBuilder
from netsim.simulation.dataplane.setup.row_buffer import (
    Int64RowValues,
    IntLists,
    RowBuffer,
    encode_none_as_unset,
)
from netsim.simulation.dataplane.setup.server import SimulatedServer
from netsim.simulation.dataplane.setup.server_rows import (
    add_cpu_quota,
    add_url_route_handler_rows,
    get_server_row_template,
)
from netsim.simulation.dataplane.setup.sessions import add_sessions, build_proxy_session_fields
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.setup.workloads import WorkloadSenders
from netsim.simulation.dataplane.tables.sessions import SessionRow, WorkloadSessionSettings

#: With more pairs of an external client and an entry node, some forget the path MTU early.
MAX_PATH_MTU_CACHE_ENTRIES = 2**18


class TableBuilder:
    """Converts a run's nodes, links, tasks and callers to integer tables for compiled code.

    Each table attribute has the name of the `RunState` table that it fills. Other attributes map
    names to row IDs.
    """

    def __init__(self, topology: Topology) -> None:
        self.topology = topology
        self.resources = RowBuffer(tables.ResourceCounters)
        self.links = RowBuffer(tables.LinkTransmitQueue)
        self.cores = RowBuffer(tables.CpuCore)
        self.nodes = RowBuffer(tables.NodeRow)
        self.rings = RowBuffer(tables.ReceiveRing)
        self.connection_routes_table = RowBuffer(tables.ConnectionRoutesRow)
        self.clients = RowBuffer(tables.ClientRow)
        self.backend_policies = RowBuffer(tables.BackendPolicy)
        self.connection_managers = RowBuffer(tables.ConnectionManager)
        #: The backends whose addresses a channel looks up, with the largest `pool` of any.
        self.largest_pool_by_channel_backends: dict[BackendSet, int] = {}
        self.int_lists = IntLists()
        #: By network and old task, then by node: what answers at the task's reused address.
        self.address_holders: dict[
            tuple[str, str], dict[str, tuple[str, ReusedIpAddressOwner]]
        ] = {}
        self.placeholder_server_ids: dict[ReusedIpAddressOwner, int] = {}
        self.servers = RowBuffer(tables.ServerRow)
        self.task_limits = RowBuffer(tables.TaskConnectionAndDnsLimits)
        self.task_limit_ids: dict[str, int] = {}  # By task.
        # By the `id` of a spec, its service or container, and the node group.
        self._has_connection_cap: dict[tuple[int, str, str], bool] = {}
        self.health_checks = RowBuffer(tables.HealthCheckRow)
        self.health_check_ids: dict[str, int] = {}  # By task.
        self.message_queues = RowBuffer(tables.MessageQueue)
        self.queue_ids: dict[tuple[str, str], int] = {}  # By queue and broker task.
        self.url_route_handlers = RowBuffer(tables.UrlRouteHandlerRow)
        #: By the `id` of a spec: the prefilled row of each URL route, and its first call's index.
        self.url_route_templates: dict[int, list[tuple[Int64RowValues, int]]] = {}
        self.shared_work_ids: dict[int, int] = {}  # By the `id` of a service's spec.
        self.server_templates: dict[tuple[str, int, int], Int64RowValues] = {}
        self.cpu_quotas = RowBuffer(tables.CpuQuota)
        self.workloads = RowBuffer(tables.WorkloadRow)
        self.udp_sockets = RowBuffer(tables.UdpSocket)
        self.session_groups = RowBuffer(WorkloadSessionSettings)
        self.sessions = RowBuffer(SessionRow)
        self.switch_buffers = RowBuffer(tables.SwitchBufferRow)
        self.flow_departures_ps: list[Int64RowValues] = []
        self.fq_codel_departure_times_ps: list[int] = []
        self.dns_costs = RowBuffer(tables.DnsCostRow)
        self.dns_cost_ids: dict[Any, int] = {}
        self.timeout_queue_ids: dict[int, int] = {}
        self.floats: list[float] = [0.0]
        # Maps parameters to their index in `floats`.
        self._distribution_indexes: dict[tuple[float, ...], int] = {}
        self.node_ids = {name: i for i, name in enumerate(topology.model.nodes)}
        self.server_ids = {name: i for i, name in enumerate(topology.servers)}
        self.link_ids: dict[str, int] = {}
        self.route_tables = RouteTables(self.node_ids, self.link_ids)
        self.templates = RouteTemplateBuilder(proxy(self))  # A proxy avoids a reference cycle.
        self.client_and_network_by_row: list[tuple[SimulatedClient, str]] = []
        self.client_ids_by_network: dict[tuple[SimulatedClient, str], int] = {}
        self.client_ids: dict[SimulatedClient, int] = {}
        self._backend_list_fields: dict[BackendSet, dict[str, int]] = {}
        self._client_templates: dict[int, Int64RowValues] = {}  # By the `id` of a call or client.
        self.pending_updates: list[tuple[str, int, dict[str, int]]] = []
        self.max_calls_per_request = 1
        self._clients_with_new_shared_names: list[SimulatedClient] = []
        self.path_mtu_cache_size = 0
        if find_routing_mesh_path_mtu_bytes(topology.model):
            pairs = topology.model.outside.clients * len(self.node_ids)
            self.path_mtu_cache_size = min(pairs, MAX_PATH_MTU_CACHE_ENTRIES)
        self.path_mtu_cache_offset = self.int_lists.add([0] * (2 * self.path_mtu_cache_size))
        self._add_new_resources()
        add_links(self)
        add_nodes(self)
        self._add_servers(list(topology.servers.values()))
        self.workload_sources = WorkloadSenders(proxy(self))
        add_sessions(self)
        self._add_rows_for_shared_dns_names()

    def count_max_rows_per_event(self) -> int:
        """Return the most rows of any table that one event can allocate."""
        pools = self.largest_pool_by_channel_backends.items()
        subchannels = max((len(backends.names) + pool for backends, pool in pools), default=0)
        return 256 + 4 * (self.max_calls_per_request + subchannels)

    def add_runtime_server(self, server: SimulatedServer, grown_sets: Sequence[BackendSet]) -> None:
        """Add the table rows for a task that was created during the run, and for its calls.

        `grown_sets` are the backend lists that the task has joined. Callers that discover these
        backends through the Swarm API get a connection pool to the task.
        """
        self._add_new_resources()
        self.server_ids[server.name] = len(self.servers.rows)
        self._add_servers([server])
        self.workload_sources.create_task_clients(server.task)
        for backends in grown_sets:
            for client in self.topology.discovering_clients.get(backends, ()):
                self._add_discovered_backend_rows(client)
        self._add_rows_for_shared_dns_names()

    def _add_rows_for_shared_dns_names(self) -> None:
        """Add the rows for new callers whose target's DNS name resolves to several services.

        Each such caller gets one `ClientRow` for each additional service, which says how to reach
        it.
        """
        while self._clients_with_new_shared_names:
            client = self._clients_with_new_shared_names.pop()
            rows = [self.client_ids[client]]
            rows += [self.add_alternative_target(client, target) for target in client.targets[1:]]
            self.enqueue_row_update(
                "clients",
                rows[0],
                same_dns_name_clients_offset=self.int_lists.add(rows),
                same_dns_name_service_count=len(rows),
            )

    def enqueue_row_update(self, table: str, row: int, **fields: int) -> None:
        """Queue new field values for a row that the running simulation may already be using.

        The simulation has its own copy of the tables. The values are written to it by the next
        `DataPlaneMemory.copy_builder_changes_to_tables`.
        """
        self.pending_updates.append((table, row, fields))

    def _add_new_resources(self) -> None:
        by_name = self.topology.resources.by_name
        new_count = len(by_name) - len(self.resources.rows)
        resources = list(islice(reversed(by_name.values()), new_count))[::-1]
        kinds = {resource.kind for resource in resources}
        rows = {
            kind: self.resources.make_template(
                wait_latency_component=COLUMN_BY_LATENCY_COMPONENT.get(f"queue:{kind}", 0)
            )
            for kind in kinds
        }
        self.resources.rows += [rows[resource.kind] for resource in resources]

    def add_distribution(self, distribution: Distribution) -> int:
        """Store a probability distribution in `floats`, and return the index at which it starts.

        It consists of its `DistributionKind`, mean, coefficient of variation, minimum and maximum.
        """
        kind = DistributionKind[distribution.kind.upper()]
        values = kind, distribution.mean, distribution.cv, distribution.low, distribution.high
        if values not in self._distribution_indexes:
            self._distribution_indexes[values] = len(self.floats)
            self.floats += map(float, values)
        return self._distribution_indexes[values]

    def _add_servers(self, servers: Sequence[SimulatedServer]) -> None:
        """Add table rows for these tasks, and for the connection pools of their outgoing requests.

        Tasks send requests to call other services and to deliver queue messages.
        """
        works = [self._add_outgoing_calls_and_handlers(server) for server in servers]
        self.servers.extend(
            [get_server_row_template(self, server) for server in servers],
            entity_key=[server.entity_key for server in servers],
            node_id=[self.node_ids[server.node] for server in servers],
            first_url_route_handler_id=works,
            quota_id=[
                NULL_ROW_INDEX if server.quota_ps is None else add_cpu_quota(self, server.quota_ps)
                for server in servers
            ],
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
        for server in servers:
            add_health_check(self, server)
            for client in server.backend_clients:
                self._add_discovered_backend_rows(client)
        for queue_key, clients in self.topology.deliveries.items():
            key = "consumers", queue_key
            if len(clients) > self.int_lists.get_length(key):
                rows = [self._get_or_add_client(client) for client in clients]
                self.enqueue_row_update(
                    "message_queues",
                    self.queue_ids[queue_key],
                    consumer_client_ids_offset=self.int_lists.store(key, rows),
                    consumer_count=len(rows),
                )

    def _add_discovered_backend_rows(self, client: SimulatedClient) -> None:
        """Add a connection pool row for each new backend that a caller finds in the Swarm API."""
        start = self.int_lists.get_length(client)
        rows = [
            NULL_ROW_INDEX if backend is None else self.add_client(backend)
            for backend in self.topology.servers[client.source].backend_clients[client][start:]
        ]
        offset = self.int_lists.store(client, rows, start)
        self.enqueue_row_update(
            "clients", self.client_ids[client], per_backend_client_ids_offset=offset
        )

    def _get_or_add_client(self, client: SimulatedClient) -> int:
        return self.client_ids[client] if client in self.client_ids else self.add_client(client)

    def _add_outgoing_calls_and_handlers(self, server: SimulatedServer) -> int:
        """Add the rows that describe a server's outgoing calls and its work for each URL route.

        Returns the row ID of the work for its first URL route.
        """
        first = len(self.clients.rows)
        for client in server.call_clients:
            self.add_client(client)
        if server.call_clients:
            self.max_calls_per_request = max(
                self.max_calls_per_request,
                sum(client.calls_per_request for client in server.call_clients),
            )
        task = server.task
        if (key := (id(task.spec), task.endpoint, task.node.group)) not in self._has_connection_cap:
            self._has_connection_cap[key] = bool(find_connection_cap(self.topology.model, task))
        if self._has_connection_cap[key]:
            self._get_or_create_task_limits_row_id(server.name)
        return add_url_route_handler_rows(self, server, first)

    def _get_or_create_task_limits_row_id(self, task: str) -> int:
        """Return the ID of the row that tracks a task's connection and DNS query limits.

        The row is created on first use.
        """
        if task not in self.task_limit_ids:
            cap = find_connection_cap(self.topology.model, self.topology.servers[task].task)
            max_connections = cap.connections if cap else 0
            self.task_limit_ids[task] = self.task_limits.add(max_open_connections=max_connections)
            if self.server_ids[task] < len(self.servers.rows):
                self.servers.set(
                    self.server_ids[task], connection_and_dns_limits_id=self.task_limit_ids[task]
                )
        return self.task_limit_ids[task]

    def add_client(self, client: SimulatedClient) -> int:
        """Add the table row for one caller's connection pool to one target, and return its ID.

        The row covers the first Docker network over which the caller reaches the target.
        `add_client_network` adds further networks.
        """
        topology, dns_lookup = self.topology, client.dns_lookup
        source, outside = topology.servers.get(client.source), client.source == OUTSIDE_ENDPOINT
        if (key := id(client.call or client)) not in self._client_templates:
            self._client_templates[key] = self._build_client_template(client)
        if (
            source is not None
            and dns_lookup is not None
            and dns_lookup.uses_embedded_dns
            and dns_lookup.upstream_ps
        ):
            self._get_or_create_task_limits_row_id(source.name)
        if dns_lookup is not None and client.targets[1:]:
            self._clients_with_new_shared_names.append(client)
        row = self.client_ids[client] = self._reserve_client_id(client, client.networks[0])
        return self.clients.add(
            self._client_templates[key],
            node_id=self.node_ids.get(client.node, NULL_ROW_INDEX),
            server_id=NULL_ROW_INDEX if source is None else self.server_ids[source.name],
            pool_client_id=self.client_ids[client.pool_owner or client],
            connection_manager_id=add_connection_manager(self, client, row),
            ephemeral_port_range_key=NULL_ROW_INDEX if outside else hash_name(client.source),
            dns_cost_id=NULL_ROW_INDEX if dns_lookup is None else add_dns_cost(self, dns_lookup),
            flow_hash_random_seed=client.flow_hash_random_seed,
            client_row_id_for_current_network=row,
            client_row_id_after_next_dns_lookup=row,
            backend_policy_id=add_backend_policy(self, client.spec),
            **topology.flow_tables.build_client_kernel_fields(client.source, client.node),
            **build_reachability_fields(self, client, client.networks[0]),
        )

    def _build_client_template(self, client: SimulatedClient) -> Int64RowValues:
        """Return the prefilled `ClientRow` for all callers that share this one's settings."""
        spec, topology = client.spec, self.topology
        policy, outside = spec.connection, client.source == OUTSIDE_ENDPOINT
        jitter_offset = len(self.floats)
        self.floats.append(spec.retries.jitter)
        connect_timeouts_ps = filter(None, (spec.connect_timeout_ps, policy.user_timeout))
        return self.clients.make_template(
            request_bytes=spec.request_and_response_bytes[0],
            response_bytes=spec.request_and_response_bytes[1],
            connection_pool_mode=(policy.kind == "pool" and not policy.is_channel)
            * (tables.POOL_ON_DEMAND if client.opens_on_demand else tables.POOL_ROUND_ROBIN),
            max_connections=client.max_connections,
            # The tasks that send a workload divide its idle connections like its pool.
            max_idle_connections=tables.NEVER
            if policy.max_idle is None
            else -(-policy.max_idle * client.max_connections // policy.size),
            first_empty_slot_id=NULL_ROW_INDEX,
            min_connections=policy.min_size,
            is_lifo_pool=policy.order == "lifo",
            user_timeout_ps=encode_none_as_unset(policy.user_timeout),
            max_requests_per_connection=encode_none_as_unset(policy.requests if policy.pool else 1),
            idle_timeout_ps=encode_none_as_unset(policy.idle),
            uses_tls=policy.tls,
            timeout_ps=encode_none_as_unset(spec.timeout),
            max_retries=spec.retries.max,
            backoff_ps=spec.retries.backoff,
            has_fixed_retry_interval=not spec.retries.exponential,
            retry_jitter_parameter_offset=jitter_offset,
            max_backoff_ps=spec.retries.max_backoff or tables.NEVER,
            calls_per_request=client.calls_per_request,
            is_cpu_time_modeled=not outside,
            external_client_host_count=topology.model.outside.clients if outside else 1,
            timeout_queue_id=NULL_ROW_INDEX
            if spec.timeout is None
            else self.timeout_queue_ids.setdefault(spec.timeout, len(self.timeout_queue_ids)),
            dns_cache_ps=compute_dns_cache_time_ps(spec.dns),
            dns_valid_until_ps=-tables.NEVER,
            congestion_algorithm=TCP_CONGESTION_ALGORITHMS.index(policy.congestion),
            first_idle_pool_slot_id=NULL_ROW_INDEX,
            waiting_attempts=NULL_ROW_INDEX,
            connect_timeout_ps=min(connect_timeouts_ps, default=tables.UNSET),
            **build_outgoing_call_fields(self, client),
            **build_proxy_session_fields(topology, client),
        )

    def add_alternative_target(self, client: SimulatedClient, target: Target) -> int:
        """Add a `ClientRow` with which a caller reaches another destination, and return its ID.

        Examples are a new database primary and a second service with the same DNS name.
        """
        other = self.topology.copy_client_for_target(client, target)
        row = self.client_ids[other] = self._reserve_client_id(other, other.networks[0])
        self.clients.add(
            self.clients.rows[self.client_ids[client]],
            **build_reachability_fields(self, other, other.networks[0]),
        )
        return row

    def add_client_network(self, client: SimulatedClient, network: str) -> None:
        """Add a table row that lets a caller reach its target over one more Docker network."""
        client.add_network(network)
        self._reserve_client_id(client, network)
        self.clients.add(
            self.clients.rows[self.client_ids[client]],
            **build_reachability_fields(self, client, network),
        )

    def _reserve_client_id(self, client: SimulatedClient, network: str) -> int:
        """Assign the next row ID to a caller's connection pool on one network, and return it."""
        row = self.client_ids_by_network[client, network] = len(self.client_and_network_by_row)
        self.client_and_network_by_row.append((client, network))
        client.get_backends(network).client_rows.append(row)
        return row

    def store_backend_list_and_get_fields(self, backends: BackendSet) -> dict[str, int]:
        """Store a target's backends and their nodes as integer lists for compiled code.

        Returns the `ClientRow` values with which a caller finds the lists: their length and
        offsets.
        """
        fields = self._backend_list_fields.setdefault(backends, {})
        if fields.get("backend_count") != len(backends.names):
            start, fields["backend_count"] = fields.get("backend_count", 0), len(backends.names)
            for field, encode in (
                ("backend_list_offset", self.encode_destination_name_as_int),
                ("ingress_node_list_offset", self._get_node_id),
            ):
                values = [*map(encode, backends.names[start:])]
                fields[field] = self.int_lists.store((field, backends), values, start)
        return fields.copy()

    def encode_destination_name_as_int(self, name: str) -> int:
        """Encode the name of a request's destination as one integer for compiled code.

        A task becomes its server ID, a node becomes -2 minus its node ID, and an external host
        becomes `NULL_ROW_INDEX`. `route_cache.get_target_node` decodes the value.
        """
        if name in self.server_ids:
            return self.server_ids[name]
        return -2 - self.node_ids[name] if name in self.node_ids else NULL_ROW_INDEX

    def _get_node_id(self, name: str) -> int:
        tasks = self.topology.model.tasks
        return self.node_ids.get(tasks[name].node.name if name in tasks else name, NULL_ROW_INDEX)
