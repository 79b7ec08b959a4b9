"""Holds the rows that the setup has built, until `memory` copies them into the tables."""

from __future__ import annotations

import math
from functools import partial
from itertools import chain
from typing import Any

from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.time_units import PS_PER_S
from netsim.network.limits.max_connections import find_connection_cap
from netsim.network.model.entities import Task
from netsim.network.model.names import parse_task_name
from netsim.scenario.schema.call_limits import CallLimit
from netsim.scenario.schema.distributions import ZERO_DURATION, Distribution
from netsim.scenario.schema.external import ExternalSpec
from netsim.scenario.schema.work import ActiveCheck
from netsim.simulation.dataplane import tables
from netsim.simulation.dataplane.commands import ReusedIpAddressOwner
from netsim.simulation.dataplane.randomness.random_streams import DistributionKind
from netsim.simulation.dataplane.setup.backend_sets import BackendSet
from netsim.simulation.dataplane.setup.client import SimulatedClient
from netsim.simulation.dataplane.setup.route_rows import RouteTables
from netsim.simulation.dataplane.setup.route_templates import RouteTemplateBuilder
from netsim.simulation.dataplane.setup.row_buffer import Int64RowValues, IntLists, RowBuffer
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables.applications import SOCKETS_PER_BUSY_CLIENT
from netsim.simulation.dataplane.tables.ids import (
    BackendId,
    BackendPolicyId,
    ClientId,
    ConnectionManagerId,
    ConnectionRoutesId,
    CoreId,
    DnsCostId,
    ExternalHostId,
    HealthCheckId,
    LifeCycleId,
    LimitId,
    LinkId,
    NodeId,
    ProcessId,
    QueueId,
    QuotaId,
    ReachId,
    ResourceId,
    RingId,
    ServerId,
    SessionGroupId,
    SessionId,
    SocketId,
    SwitchBufferId,
    TaskLimitsId,
    UrlRouteId,
    WorkloadId,
)
from netsim.simulation.dataplane.tables.proxies import MAX_WAIT_PS
from netsim.simulation.dataplane.tables.routes import FIRST_EXTERNAL_TARGET
from netsim.simulation.dataplane.tables.sessions import SessionRow, WorkloadSessionSettings


def describe_token_bucket(rate: float, burst: int) -> dict[str, int]:
    """Return the fields of a row that limits a rate per second, with a bucket of `burst` tokens."""
    interval_ps = round(min(PS_PER_S / rate, MAX_WAIT_PS / burst))
    return {"token_interval_ps": interval_ps, "burst_ps": (burst - 1) * interval_ps}


class TableRows:
    """The rows of all tables that Python fills.

    Each table attribute has the name of the `RunState` table that it fills. Other attributes map
    names to row IDs.
    """

    def __init__(self, topology: Topology) -> None:
        self.topology = topology
        self.resources = RowBuffer[ResourceId](tables.ResourceCounters)
        self.links = RowBuffer[LinkId](tables.LinkTransmitQueue)
        self.cores = RowBuffer[CoreId](tables.CpuCore)
        self.nodes = RowBuffer[NodeId](tables.NodeRow)
        self.rings = RowBuffer[RingId](tables.ReceiveRing)
        self.connection_routes_table = RowBuffer[ConnectionRoutesId](tables.ConnectionRoutesRow)
        self.reaches = RowBuffer[ReachId](tables.Reach)
        self.clients = RowBuffer[ClientId](tables.ClientRow)
        self.client_ids: dict[SimulatedClient, ClientId] = {}
        self.backend_policies = RowBuffer[BackendPolicyId](tables.BackendPolicy)
        self.call_limits = RowBuffer[LimitId](tables.CallLimitRow)
        self.limit_ids: dict[tuple[str, CallLimit], LimitId] = {}  # By task and limit.
        self.limit_chains: list[int] = []
        self.backends = RowBuffer[BackendId](tables.BackendRow)
        self.backend_ids: dict[tuple[object, ...], BackendId] = {}
        #: The backends that still need a client for their probes, and then their first timer.
        self.unprobed_backends: list[tuple[BackendId, SimulatedClient, ActiveCheck]] = []
        self.unstarted_probes: list[BackendId] = []
        self.connection_managers = RowBuffer[ConnectionManagerId](tables.ConnectionManager)
        #: The backends whose addresses a channel looks up, with the largest `pool` of any.
        self.largest_pool_by_channel_backends: dict[BackendSet, int] = {}
        self.int_lists = IntLists()
        #: By network and old task, then by node: what answers at the task's reused address.
        self.address_holders: dict[
            tuple[str, str], dict[str, tuple[str, ReusedIpAddressOwner]]
        ] = {}
        self.placeholder_server_ids: dict[ReusedIpAddressOwner, ServerId] = {}
        self.servers = RowBuffer[ServerId](tables.ServerRow)
        self.task_limits = RowBuffer[TaskLimitsId](tables.TaskConnectionAndDnsLimits)
        self.task_limit_ids: dict[str, TaskLimitsId] = {}  # By task.
        # By the `id` of a spec, its service or container, and the node group.
        self._max_connections: dict[tuple[int, str, str], int] = {}
        self.health_checks = RowBuffer[HealthCheckId](tables.HealthCheckRow)
        self.life_cycles = RowBuffer[LifeCycleId](tables.LifeCycleRow)
        self.processes = RowBuffer[ProcessId](tables.ProcessRow)
        self.health_check_ids: dict[str, HealthCheckId] = {}  # By task.
        self.message_queues = RowBuffer[QueueId](tables.MessageQueue)
        self.queue_ids: dict[tuple[str, str], QueueId] = {}  # By queue and broker task.
        self.url_route_handlers = RowBuffer[UrlRouteId](tables.UrlRouteHandlerRow)
        #: By the `id` of a spec: the prefilled row of each URL route, and its first call's index.
        self.url_route_templates: dict[int, list[tuple[Int64RowValues, int]]] = {}
        self.shared_work_ids: dict[int, int] = {}  # By the `id` of a service's spec.
        self.server_templates: dict[tuple[str, int, int], Int64RowValues] = {}
        self.cpu_quotas = RowBuffer[QuotaId](tables.CpuQuota)
        self.workloads = RowBuffer[WorkloadId](tables.WorkloadRow)
        self.udp_sockets = RowBuffer[SocketId](tables.UdpSocket)
        self.session_groups = RowBuffer[SessionGroupId](WorkloadSessionSettings)
        self.sessions = RowBuffer[SessionId](SessionRow)
        self.switch_buffers = RowBuffer[SwitchBufferId](tables.SwitchBufferRow)
        self.flow_departures_ps: list[Int64RowValues] = []
        self.flow_bucket_count = 0
        self.dns_costs = RowBuffer[DnsCostId](tables.DnsCostRow)
        self.dns_cost_ids: dict[Any, int] = {}
        self.timeout_queue_ids: dict[int, int] = {}
        self.floats: list[float] = [0.0]
        # Maps distributions to their index in `floats`.
        self._distribution_indexes: dict[Distribution, int] = {}
        self.url_route_handlers.add(  # Row 0 serves `EMPTY_ROUTE`.
            cpu_time_distribution=self.add_distribution(ZERO_DURATION),
            io_wait_distribution=self.add_distribution(ZERO_DURATION),
            publish_queue_id=NULL_ROW_INDEX,
        )
        self.node_ids = {name: NodeId(i) for i, name in enumerate(topology.model.nodes)}
        self.server_ids = {name: ServerId(i) for i, name in enumerate(topology.servers)}
        self.external_hosts = RowBuffer[ExternalHostId](tables.ExternalHost)
        self.external_host_ids: dict[str, ExternalHostId] = {}
        for name, spec in topology.scenario.external.items():
            self._add_external_service(name, spec)
        self.gateway_ports_offset = self.int_lists.add(self._list_gateway_port_ranges())
        self.link_ids: dict[str, LinkId] = {}
        self.route_tables = RouteTables(self.node_ids, self.link_ids)
        self.templates = RouteTemplateBuilder(topology, self.route_tables)
        self._backend_list_fields: dict[BackendSet, dict[str, int]] = {}
        self.pending_updates: list[tuple[str, int, dict[str, int]]] = []

    def _add_external_service(self, name: str, spec: ExternalSpec) -> None:
        first_id = len(self.external_host_ids)
        limit = spec.rate_limit
        bucket = (
            describe_token_bucket(limit.rate, limit.burst or math.ceil(limit.rate)) if limit else {}
        )
        for host in self.topology.scenario.list_external_hosts(name):
            self.external_host_ids[host] = self.external_hosts.add(
                None,
                response_time_distribution=self.add_distribution(spec.response_time),
                first_host_id=first_id,
                max_open_connections=spec.connections or tables.NEVER,
                bucket_full_at_ps=-tables.NEVER,
                **bucket,
            )

    def _list_gateway_port_ranges(self) -> list[int]:
        """Create the NAT gateway's ranges of ports; see `OutsideHosts.gateway_ports_offset`."""
        scenario = self.topology.scenario
        table = self.topology.flow_tables.table
        if (gateway := scenario.outside.nat_gateway) is None:
            return []
        add_range = partial(
            table.add_namespace, table.add_node(), gateway.port_count, has_ipvs=False
        )
        ids: list[int] = []
        externals = [parse_task_name(host).endpoint for host in self.external_host_ids]
        for name in ("outside", *externals):
            shared = add_range() if scenario.is_on_internet(name) else 0
            ids += (
                add_range() if shared and gateway.ports_per_node else shared for _ in self.node_ids
            )
        return ids

    def enqueue_row_update(self, table: str, row: int, **fields: int) -> None:
        """Queue new field values for a row that the running simulation may already be using.

        The simulation has its own copy of the tables. The values are written to it by the next
        `DataPlaneMemory.copy_builder_changes_to_tables`.
        """
        self.pending_updates.append((table, row, fields))

    def add_distribution(self, distribution: Distribution) -> int:
        """Store a probability distribution in `floats`, and return the index at which it starts.

        It consists of its `DistributionKind`, mean, coefficient of variation, minimum and maximum.
        The number of its knots and their coordinates follow.
        """
        if distribution not in self._distribution_indexes:
            self._distribution_indexes[distribution] = len(self.floats)
            kind = DistributionKind[distribution.kind.upper()]
            knots = distribution.knots
            values = kind, distribution.mean, distribution.cv, distribution.low, distribution.high
            self.floats += map(float, (*values, len(knots), *chain.from_iterable(knots)))
        return self._distribution_indexes[distribution]

    def _get_max_connections(self, task: Task) -> int:
        """Return how many connections a task accepts, or 0 if there is no limit."""
        if (key := (id(task.spec), task.endpoint, task.node.group)) not in self._max_connections:
            cap = find_connection_cap(self.topology.model, task)
            self._max_connections[key] = cap.connections if cap else 0
        return self._max_connections[key]

    def _get_or_create_task_limits_row_id(self, task: str) -> int:
        """Return the ID of the row that tracks a task's connection and DNS query limits.

        The row is created on first use.
        """
        if task not in self.task_limit_ids:
            owner = self.topology.servers[task].task
            max_connections = self._get_max_connections(owner)
            self.task_limit_ids[task] = self.task_limits.add(
                max_open_connections=max_connections,
                reclaim_at_sockets=_compute_reclaim_threshold(owner, max_connections),
            )
            if self.server_ids[task] < len(self.servers):
                self.servers.set(
                    self.server_ids[task], connection_and_dns_limits_id=self.task_limit_ids[task]
                )
        return self.task_limit_ids[task]

    def store_backend_list_and_get_fields(self, backends: BackendSet) -> dict[str, int]:
        """Store a target's backends and their nodes as integer lists for compiled code.

        Returns the `Reach` values with which a caller finds the lists: their length and
        offsets.
        """
        fields = self._backend_list_fields.setdefault(backends, {})
        if fields.get("backend_count") != len(backends.names):
            start = fields.get("backend_count", 0)
            fields["backend_count"] = len(backends.names)
            for field, encode in (
                ("backend_list_offset", self.encode_destination_name_as_int),
                ("ingress_node_list_offset", self._get_node_id),
            ):
                values = [*map(encode, backends.names[start:])]
                fields[field] = self.int_lists.store((field, backends), values, start)
        return fields.copy()

    def encode_destination_name_as_int(self, name: str) -> int:
        """Encode the name of a request's destination as one integer for compiled code.

        `route_cache.get_target_node` describes the encoding.
        """
        if name in self.external_host_ids:
            return FIRST_EXTERNAL_TARGET - self.external_host_ids[name]
        if name in self.server_ids:
            return self.server_ids[name]
        return -2 - self.node_ids[name] if name in self.node_ids else NULL_ROW_INDEX

    def _get_node_id(self, name: str) -> int:
        tasks = self.topology.model.tasks
        return self.node_ids.get(tasks[name].node.name if name in tasks else name, NULL_ROW_INDEX)


def _compute_reclaim_threshold(task: Task, max_connections: int) -> int:
    """Return the number of sockets above which a task closes idle connections, or 0 for never."""
    work = task.spec.work
    if work.reclaim_at is None or work.connections != max_connections:  # Open files run out first.
        return 0
    return max(1, math.ceil(work.reclaim_at * SOCKETS_PER_BUSY_CLIENT * max_connections))
