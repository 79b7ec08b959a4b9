"""Names the cause of one failure, from its recorded reason and the state of the tasks then."""

from __future__ import annotations

from typing import NamedTuple

from netsim.core.cause import Cause, CauseCode
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.limits.max_connections import find_connection_cap
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.scenario.call_graph import iter_clients
from netsim.scenario.problems import format_key_path
from netsim.scenario.schema.services import EndpointSpec, estimate_startup_ps
from netsim.scenario.schema.targets import get_replica_set_name
from netsim.scenario.schema.work import DISCOVERY_ONLY_AT_STARTUP
from netsim.simulation.dataplane.failures.history import TaskHistory, TaskLife
from netsim.simulation.dataplane.failures.names import Call, RowNames
from netsim.simulation.dataplane.tables import NEVER, RunState
from netsim.simulation.dataplane.tables.failures import ConnectionPhase, Reason

_NODE_REASONS = (
    Reason.NODE_DOWN,
    Reason.PARTITION,
    Reason.BLOCKED,
    Reason.VIP_MOVED,
    Reason.MTU,
    Reason.CONNTRACK_FULL,
    Reason.RING_FULL,
    Reason.CPU,
    Reason.INVALID_PACKET,
)
_LINK_REASONS = (Reason.LINK_DOWN, Reason.PACKET_LOSS, Reason.LINK_FULL, Reason.LINK_DELAY)
_TASK_CAPACITY_REASONS = (Reason.CPU_LIMIT, Reason.THREADS, Reason.WORKERS, Reason.BACKLOG)
_MISSING_TASK_REASONS = (Reason.NODE_DOWN, Reason.TASK_GONE, Reason.NO_BACKEND, Reason.PORT_CLOSED)
#: A frozen node drops nothing at first, so to its peers it looks like one of these.
_FREEZE_SYMPTOMS = (Reason.SLOW_NETWORK, Reason.DNS, Reason.RING_FULL, Reason.CPU)
#: With these, a new connection is likely to reach a task that works.
_CAUSES_AT_ONE_TASK = (
    CauseCode.DEAD_CONNECTION,
    CauseCode.UNDETECTED_NODE,
    CauseCode.TASK_STOPPED,
    CauseCode.NOT_READY,
)
_CLIENT_KEY_BY_MESSAGE = {
    "impact.stale_dns": "dns",
    "impact.stale_task_list": "discovery",
    "impact.reconnect_backoff": "connection.reconnect",
    "impact.dead_connection": "connection.keepalive",
    "impact.kept_alive": "connection",
    "impact.old_primary": "connection.on_promotion",
}


class RecordedReason(NamedTuple):
    """The first fields of a `FailureRow`, which many failures share."""

    reason: int
    place_id: int
    client_id: int
    routes_id: int
    connection_phase: int
    queue_reason: int
    queue_place_id: int
    workload_id: int


class NamedFailure(NamedTuple):
    """A cause, and what the control plane needs to refine it.

    Attributes:
        workload: The workload whose request failed.
        cause: What the data plane saw.
        queue: The workers or the pool that the cause tied up, if the request waited for them.
        task: The task whose absence is the cause, or "".
        nodes: The nodes between which traffic was blocked, if that is the cause.
        client_setting: See `FailedRequests`.
        is_per_connection: Likewise.
        is_resolver_full: Likewise.
    """

    workload: str
    cause: Cause
    queue: Message | None = None
    task: str = ""
    nodes: tuple[str, ...] = ()
    client_setting: str | None = None
    is_per_connection: bool = False
    is_resolver_full: bool = False


def _cause(code: CauseCode, where: str, text: Message, link: str | None = None) -> Cause:
    return Cause(code=code, where=where, link=link, message=text)


class Failure:
    """One recorded failure, with its IDs resolved.

    Attributes:
        time_ps: The time whose state explains it. That is never before its task stopped, because a
            request can start earlier.
        node: The node at which it happened, if the reason has one.
        link: The link, likewise.
        frozen_node: The node that held the call up because it got no CPU time, or "".
    """

    def __init__(
        self,
        run: RunState,
        names: RowNames,
        history: TaskHistory,
        row: RecordedReason,
        time_ps: int,
    ) -> None:
        self.run, self.names, self.history, self.row = run, names, history, row
        self.topology = topology = names.topology
        self.workload = topology.request_stats.names[row.workload_id]
        self.call = call = names.get_call(run, self.workload, row.client_id, row.routes_id)
        self.node = names.nodes.get(row.place_id, "") if row.reason in _NODE_REASONS else ""
        self.link = names.links[row.place_id] if row.reason in _LINK_REASONS else ""
        if self.link:
            self.node = topology.resources.by_name[self.link].node or self.link
        self._waiting_since_ps = time_ps
        self.frozen_node = self._find_frozen_node()
        self.node = self.node or self.frozen_node
        self.task = call.server.name if call.server else history.find_last_lost(call.callee)
        self.life = life = history.lives[self.task] if self.task else TaskLife()
        self.time_ps = max(time_ps, life.stopped_ps) if life.stopped_ps < NEVER else time_ps
        self.was_in_flight = time_ps < self.time_ps

    @property
    def place(self) -> str:
        """The queue, link, node or task at which the request itself failed."""
        row = self.row
        server = self.call.server
        if row.queue_reason in (Reason.POOL, Reason.CONCURRENCY_LIMIT):
            pool = self._get_call_of(row.queue_place_id)
            return f"{pool.client.source}/pool"
        if row.queue_reason:
            return self.names.get_server(row.queue_place_id).worker_pool.name
        return self.link or self.node or (server.name if server else self.call.callee)

    def name(self) -> NamedFailure:
        """Return the cause of the failure."""
        row = self.row
        call = self.call
        queue = None if row.queue_reason in (Reason.NONE, row.reason) else self._describe_queue()
        if self.frozen_node:
            return NamedFailure(self.workload, self._explain_cpu(), queue)
        if self._is_task_missing():
            cause = self._explain_missing_task()
            setting = self._find_client_setting(cause)
            return NamedFailure(
                self.workload,
                cause,
                queue,
                self.task,
                client_setting=setting,
                is_per_connection=self._is_per_connection(cause),
            )
        is_starting = self.time_ps < self.life.listening_ps and self.life.stopped_ps == NEVER
        if call.server and is_starting and row.reason in (Reason.WORKERS, Reason.BACKLOG):
            return NamedFailure(self.workload, self._explain_startup(call.server.task.spec), None)
        cause = (
            self._explain_shortage()
            or self._explain_link()
            or self._explain_network()
            or self._explain_egress()
            or self._explain_call()
        )
        nodes: tuple[str, ...] = ()
        if row.reason == Reason.BLOCKED:
            nodes = tuple(each for each in (self.node, *call.nodes) if each)
        is_full = row.reason == Reason.RESOLVER_LIMIT and cause.code == CauseCode.DNS
        return NamedFailure(self.workload, cause, queue, nodes=nodes, is_resolver_full=is_full)

    def _find_frozen_node(self) -> str:
        if self.row.reason not in _FREEZE_SYMPTOMS:
            return ""
        return next(filter(self._was_frozen, [self.node] if self.node else self.call.nodes), "")

    def _was_frozen(self, node: str) -> bool:
        stolen = self.history.find_peak_steal(node, self._waiting_since_ps)
        return bool(stolen) and load_swarm_constants().is_machine_frozen(stolen)

    def _get_call_of(self, client_id: int) -> Call:
        return self.names.get_call(self.run, self.workload, client_id, NULL_ROW_INDEX)

    def _find_client_setting(self, cause: Cause) -> str | None:
        """Return the scenario key that decides how long the caller lags behind the swarm."""
        if key := _CLIENT_KEY_BY_MESSAGE.get(cause.message.code):
            for path, source, spec in iter_clients(self.topology.model.scenario):
                if self.call.caller in (path[1], source) and spec.to == self.call.client.spec.to:
                    return f"{format_key_path(path)}.{key}"
        return None

    def _is_per_connection(self, cause: Cause) -> bool:
        client = self.call.client
        policy = client.spec.connection
        is_pooled = client.call and policy.max_kept_connections and not policy.is_channel
        chooses_task = client.discovery_interval_ps is not None
        if (
            not is_pooled
            or chooses_task
            or self.row.queue_reason
            or cause.code not in _CAUSES_AT_ONE_TASK
        ):
            return False
        if self.row.connection_phase == ConnectionPhase.ESTABLISHED:
            return not self.was_in_flight
        return not policy.connects_per_request and policy.max_idle is None

    def _describe_queue(self) -> Message:
        row = self.row
        if row.queue_reason in (Reason.POOL, Reason.CONCURRENCY_LIMIT):
            pool = self._get_call_of(row.queue_place_id)
            return message("impact.pool_of", caller=pool.caller)
        return message(
            "impact.workers_of", service=self.names.get_server(row.queue_place_id).task.endpoint
        )

    def _is_task_missing(self) -> bool:
        reason = self.row.reason
        call = self.call
        if reason in (Reason.RESET, Reason.IPVS_EXPIRED):
            is_gone = min(self.life.stopped_ps, self.life.removed_ps) < NEVER
            return is_gone or (
                reason == Reason.RESET and bool(get_replica_set_name(call.client.spec.to))
            )
        if reason in (Reason.DNS, Reason.DISCONNECTED):  # A name is withdrawn with its last task.
            return bool(self.task) and not self.history.count_serving(call.callee, self.time_ps)
        return reason in _MISSING_TASK_REASONS

    def _explain_missing_task(self) -> Cause:
        """Explain a call that found no task, or one that had stopped or was not ready."""
        call = self.call
        life = self.life
        history = self.history
        service = call.callee
        is_established = self.row.connection_phase == ConnectionPhase.ESTABLISHED
        if name := get_replica_set_name(call.client.spec.to):
            if is_established and life.lost_node and history.has_primary(name, self.time_ps):
                text = message("impact.old_primary", caller=call.caller, replica_set=name)
                return _cause(CauseCode.DEAD_CONNECTION, name, text)
            return _cause(CauseCode.FAILOVER, name, message("impact.failover", replica_set=name))
        if self.topology.scenario.is_external(service):  # The caller's own node is gone.
            text = message("impact.node_on_path", node=call.client.node)
            return _cause(CauseCode.UNDETECTED_NODE, call.client.node, text)
        if self.row.reason == Reason.PORT_CLOSED and call.server and life.stopped_ps == NEVER:
            if life.listening_ps > -NEVER:
                return self._explain_startup(call.server.task.spec)
            return self._explain_call()
        was_cut_off = is_established and self.was_in_flight and not life.lost_node
        is_unlisted = self.row.reason == Reason.NO_BACKEND
        # Swarm takes a task out of the load balancers a moment before it stops the task.
        is_leaving = is_unlisted and life.removed_ps < NEVER and life.serves_at(self.time_ps)
        if not was_cut_off and not is_leaving and not history.count_serving(service, self.time_ps):
            text = message("impact.no_task", service=service)
            return _cause(CauseCode.SINGLE_REPLICA, service, text)
        if self.node and not (call.server and call.server.node == self.node != call.entry_node):
            return self._explain_lost_entry_node()
        return self._explain_outdated_caller() or self._explain_lost_task()

    def _explain_startup(self, spec: EndpointSpec) -> Cause:
        service = self.call.callee
        startup_s = estimate_startup_ps(spec) / PS_PER_S
        text = message("impact.not_ready", service=service, startup_s=startup_s)
        return _cause(CauseCode.NOT_READY, service, text)

    def _explain_lost_entry_node(self) -> Cause:
        node = self.node
        balancer = self.topology.model.outside.load_balancer
        is_established = self.row.connection_phase == ConnectionPhase.ESTABLISHED
        is_kept_alive = is_established and self.call.client.spec.connection.pool is not None
        if node != self.call.entry_node:
            text = message("impact.node_on_path", node=node)
        elif is_kept_alive and self.history.out_of_rotation_ps.get(node, NEVER) <= self.time_ps:
            text = message("impact.kept_alive", node=node)
        elif balancer.vrrp:
            text = message("impact.floating_address", node=node)
        else:
            check_ps = balancer.healthcheck.mean_detection_time_ps if balancer.healthcheck else 0
            text = message("impact.external_balancer", node=node, healthcheck_s=check_ps / PS_PER_S)
        return _cause(CauseCode.UNDETECTED_NODE, node, text)

    def _explain_outdated_caller(self) -> Cause | None:
        """Return what kept a caller from using the running tasks, although Swarm knew them."""
        life = self.life
        phase = self.row.connection_phase
        (client, caller, service, server, _) = self.call
        is_removed = server is None or life.removed_ps <= self.time_ps
        if client.is_udp and server and self.row.reason == Reason.NO_BACKEND:
            text = message("impact.stale_flow", caller=caller, service=service)
            return _cause(CauseCode.STALE_BACKENDS, service, text)
        if phase == ConnectionPhase.ESTABLISHED:
            if life.lost_node and is_removed and client.discovery_interval_ps is None:
                text = message(
                    "impact.dead_connection",
                    caller=caller,
                    service=service,
                    has_timeout=client.spec.timeout is not None,
                )
                return _cause(CauseCode.DEAD_CONNECTION, service, text)
            if not life.lost_node:
                return None
        if not client.get_reachability(client.networks[0]).balancer or client.discovery_interval_ps:
            interval_ps = client.discovery_interval_ps
            dns = client.spec.dns
            is_unlisted = server is None or not life.lost_node or life.unlisted_ps <= self.time_ps
            if interval_ps and self.topology.flow_tables.polls_dns(client.source):
                is_unlisted |= is_removed
            if interval_ps and is_unlisted and self.task:
                text = message(
                    "impact.stale_task_list",
                    caller=caller,
                    service=service,
                    interval_s=interval_ps / PS_PER_S,
                )
                return _cause(CauseCode.STALE_BACKENDS, service, text)
            is_once = interval_ps == DISCOVERY_ONLY_AT_STARTUP or dns.once
            if not interval_ps and is_removed and self.task and (is_once or dns.cache):
                text = message("impact.stale_dns", caller=caller, service=service, is_once=is_once)
                return _cause(CauseCode.STALE_BACKENDS, service, text)
        if phase == ConnectionPhase.BACKOFF and is_removed:
            text = message("impact.reconnect_backoff", caller=caller, service=service)
            return _cause(CauseCode.RECONNECT_BACKOFF, service, text)
        return None

    def _explain_lost_task(self) -> Cause:
        _, caller, service, server, _ = self.call
        if self.row.reason == Reason.NO_BACKEND or (server and self.life.stopped_ps == NEVER):
            text = message("impact.no_backend", caller=caller, service=service)
            return _cause(CauseCode.NO_BACKEND, service, text)
        if self.life.lost_node:
            node = self.topology.servers[self.task].node
            text = message("impact.undetected_node", node=node)
            return _cause(CauseCode.UNDETECTED_NODE, node, text)
        is_open = self.row.connection_phase == ConnectionPhase.ESTABLISHED
        text = message("impact.task_stopped", service=service, is_established=is_open)
        return _cause(CauseCode.TASK_STOPPED, service, text)

    def _explain_shortage(self) -> Cause | None:
        """Explain a wait for CPU time or a worker, which is an overload if tasks are missing."""
        row = self.row
        call = self.call
        if row.reason == Reason.CPU:
            service = call.callee if call.server and call.server.node == self.node else call.caller
            cause = self._explain_cpu()
        elif row.reason in _TASK_CAPACITY_REASONS:
            service = self.names.get_server(row.place_id).task.endpoint
            callee = None if call.callee == service else call.callee
            code, text = {
                Reason.CPU_LIMIT: (
                    CauseCode.CPU_LIMIT,
                    message("impact.cpu_limit", service=service),
                ),
                Reason.THREADS: (CauseCode.THREADS, message("impact.threads", service=service)),
                Reason.WORKERS: (
                    CauseCode.WORKERS,
                    message("impact.workers", service=service, callee=callee),
                ),
                Reason.BACKLOG: (CauseCode.BACKLOG, message("impact.backlog", service=service)),
            }[row.reason]
            cause = _cause(code, service, text)
        else:
            return None
        if self.history.count_serving(service, self.time_ps) < self.history.count_serving(
            service, -NEVER
        ):
            text = message("impact.overload", service=service, shortage=cause.message)
            return _cause(CauseCode.OVERLOAD, service, text)
        return cause

    def _explain_cpu(self) -> Cause:
        node = self.node
        if self.frozen_node:
            text = message("impact.frozen", node=node)
        elif stolen := self.history.find_peak_steal(node, self._waiting_since_ps):
            text = message("impact.cpu_steal", node=node, fraction=stolen)
        else:
            text = message("impact.cpu", node=node)
        return _cause(CauseCode.CPU, node, text)

    def _explain_link(self) -> Cause | None:
        """Explain packets that a link dropped or delayed."""
        node = self.node
        link = self.link
        port = None if node in self.topology.model.nodes or "." not in node else link
        match self.row.reason:
            case Reason.LINK_DOWN:
                text = message("impact.link_down", node=node, link=port)
                return _cause(CauseCode.LINK_DOWN, node, text, port)
            case Reason.PACKET_LOSS:
                text = message("impact.packet_loss", node=node, link=port)
                return _cause(CauseCode.PACKET_LOSS, node, text, port)
            case Reason.LINK_FULL:
                return _cause(CauseCode.LINK, node, message("impact.link_full", link=link), link)
            case Reason.LINK_DELAY:
                text = message("impact.link_delay", node=node, link=port)
                return _cause(CauseCode.LINK, node, text, port)
        return None

    def _explain_network(self) -> Cause | None:
        """Explain packets that a node's kernel dropped, or that had no way to their destination."""
        node = self.node
        client = self.call.client
        match self.row.reason:
            case Reason.RING_FULL:
                return _cause(CauseCode.RECEIVE_QUEUE, node, message("impact.ring_full", node=node))
            case Reason.CONNTRACK_FULL:
                return _cause(CauseCode.CONNTRACK, node, message("impact.conntrack", node=node))
            case Reason.INVALID_PACKET:
                return _cause(
                    CauseCode.CONNECTION_RESET, node, message("impact.invalid_packet", node=node)
                )
            case Reason.VIP_MOVED:
                return _cause(
                    CauseCode.UNDETECTED_NODE, node, message("impact.floating_address", node=node)
                )
            case Reason.PARTITION:
                side = self._find_cut_off_side()
                return _cause(CauseCode.PARTITION, side[0], message("impact.partition", nodes=side))
            case Reason.BLOCKED:
                text = message("impact.blocked", service=self.call.callee)
                return _cause(CauseCode.BLOCKED, node or client.node, text)
            case Reason.DAEMON_DEAD:
                text = message("impact.daemon_dead", caller=self.call.caller, node=client.node)
                return _cause(CauseCode.DOCKERD, client.node, text)
            case Reason.MESH_CLOSED:
                return _cause(CauseCode.DOCKERD, self.call.callee, message("impact.mesh_closed"))
            case Reason.MTU:
                network = client.networks[-1]
                return _cause(
                    CauseCode.MTU, network, message("impact.mtu", network=network, node=node)
                )
        return None

    def _explain_egress(self) -> Cause | None:
        """Explain a failure at the NAT gateway, or at a limit of an external service."""
        _, caller, service, _, _ = self.call
        match self.row.reason:
            case Reason.NO_GATEWAY_PORT:
                text = message("impact.gateway_ports", caller=caller, service=service)
                return _cause(CauseCode.GATEWAY_PORTS, service, text)
            case Reason.GATEWAY_IDLE:
                text = message("impact.gateway_idle", caller=caller, service=service)
                return _cause(CauseCode.GATEWAY_TIMEOUT, service, text)
            case Reason.EXTERNAL_RATE_LIMIT:
                text = message("impact.external_rate", caller=caller, service=service)
                return _cause(CauseCode.RATE_LIMIT, service, text)
            case Reason.CONNECTION_LIMIT if service in self.topology.scenario.external:
                text = message(
                    "impact.connection_limit",
                    caller=caller,
                    service=service,
                    limit=self.topology.scenario.external[service].connections,
                    kind="connections",
                )
                return _cause(CauseCode.CONNECTIONS, service, text)
        return None

    def _find_cut_off_side(self) -> tuple[str, ...]:
        """Return the smaller of the two sides of the partition that the call had to cross."""
        ends = {self.node, *self.call.nodes}
        sides = self.history.partition
        crossed = [side for side in sides if not ends.isdisjoint(side)]
        return min(crossed if len(crossed) > 1 else sides, key=len)

    def _explain_ports(self) -> Cause:
        client, caller, service, _, _ = self.call
        is_nat = self.row.reason == Reason.NO_NAT_PORT
        # On loopback, the scarce ports are those of docker-proxy's own connection to the container.
        if not is_nat and client.get_reachability(client.networks[0]).kind == "proxy":
            text = message("impact.proxy_ports", node=client.node, service=service)
            return _cause(CauseCode.PORTS, client.node, text)
        text = message("impact.ports", caller=caller, service=service, is_nat=is_nat)
        return _cause(CauseCode.PORTS, caller, text)

    def _explain_call(self) -> Cause:
        """Explain a failure at one of the two ends of a call."""
        if self.row.reason in (Reason.NO_PORT, Reason.NO_NAT_PORT):
            return self._explain_ports()
        if self.row.reason == Reason.CALLER_EXITED:
            text = message("impact.caller_exited", caller=self.call.caller)
            return _cause(CauseCode.TASK_STOPPED, self.call.caller, text)
        return (
            self._explain_caller_limit()
            or self._explain_connection_limit()
            or self._explain_slow_or_degraded_callee()
            or self._explain_connection_error()
        )

    def _explain_caller_limit(self) -> Cause | None:
        """Explain a call that the caller's own pool or limits held back."""
        if self.row.reason not in (Reason.POOL, Reason.RATE_LIMIT, Reason.CONCURRENCY_LIMIT):
            return None
        client, caller, service, _, _ = self._get_call_of(self.row.place_id)
        if self.row.reason == Reason.POOL:
            text = message(
                "impact.pool", caller=caller, service=service, size=client.max_connections
            )
            return _cause(CauseCode.CLIENT_POOL, caller, text)
        if self.row.reason == Reason.RATE_LIMIT:
            text = message("impact.rate_limit", caller=caller, service=service)
            return _cause(CauseCode.RATE_LIMIT, caller, text)
        text = message("impact.concurrency_limit", caller=caller, service=service)
        return _cause(CauseCode.CONCURRENCY_LIMIT, caller, text)

    def _explain_connection_limit(self) -> Cause | None:
        """Explain a connection that a task refused because it had too many."""
        _, caller, service, server, _ = self.call
        if self.row.reason != Reason.CONNECTION_LIMIT or not server:
            return None
        cap = find_connection_cap(self.topology.model, server.task)
        if not cap:
            return None
        text = message(
            "impact.connection_limit",
            caller=caller,
            service=service,
            limit=cap.connections,
            kind=cap.cause_code,
        )
        return _cause(CauseCode(cap.cause_code), service, text)

    def _explain_slow_or_degraded_callee(self) -> Cause | None:
        """Explain a call whose callee was degraded, or whose response came too late."""
        _, caller, service, _, _ = self.call
        is_external = service in self.topology.scenario.external
        match self.row.reason:
            case Reason.DEGRADED_TASK if is_external:
                code = CauseCode.DEGRADED_TASK
                text = message("impact.degraded_external", service=service)
            case Reason.DEGRADED_TASK:
                code = CauseCode.DEGRADED_TASK
                text = message("impact.degraded_task", task=self.task)
            case Reason.SLOW_SERVER | Reason.SLOW_NETWORK if is_external:
                code = CauseCode.EXTERNAL
                text = message("impact.slow_external", service=service)
            case Reason.SLOW_SERVER:
                code = CauseCode.TIMEOUT
                text = message("impact.slow_server", service=service)
            case Reason.SLOW_NETWORK:
                code = CauseCode.TIMEOUT
                text = message("impact.slow_network", caller=caller, service=service)
            case _:
                return None
        return _cause(code, service, text)

    def _explain_connection_error(self) -> Cause:
        """Explain an error in resolving, connecting or delivering. Any other is unexplained."""
        _, caller, service, _, _ = self.call
        match self.row.reason:
            case Reason.LATE_RESPONSE:
                code = CauseCode.IPVS_TIMEOUT
                text = message("impact.ipvs_late", service=service)
            case Reason.RESOLVER_LIMIT:
                code = CauseCode.DNS
                text = message("impact.resolver_limit", caller=caller, service=service)
            case Reason.DNS:
                code = CauseCode.DNS
                text = message("impact.dns", caller=caller, service=service)
            case Reason.PORT_REUSE:
                code = CauseCode.PORT_REUSE
                text = message("impact.port_reuse", service=service)
            case Reason.DISCONNECTED | Reason.PORT_CLOSED:
                code = CauseCode.UNREACHABLE
                text = message("impact.disconnected", caller=caller, service=service)
            case Reason.RESET:
                code = CauseCode.CONNECTION_RESET
                text = message("impact.reset", caller=caller, service=service)
            case Reason.IPVS_EXPIRED:
                code = CauseCode.CONNECTION_RESET
                text = message("impact.ipvs_expired", caller=caller, service=service)
            case Reason.SOCKET_BUFFER_FULL:
                code = CauseCode.RECEIVE_QUEUE
                text = message("impact.socket_buffer", service=service)
            case Reason.QUEUE_FULL:
                code = CauseCode.QUEUE_FULL
                text = message("impact.queue_full", service=service)
            case _:
                return _cause(CauseCode.UNEXPLAINED, self.workload, message("impact.unexplained"))
        return _cause(code, service, text)
