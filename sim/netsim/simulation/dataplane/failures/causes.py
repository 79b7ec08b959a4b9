"""Names the cause of one failure, from its recorded reason and the state of the tasks then."""

from __future__ import annotations

from netsim.core.cause import CauseCode
from netsim.core.jit.records import NULL_ROW_INDEX
from netsim.core.messages import Message, message
from netsim.network.limits.max_connections import find_connection_cap
from netsim.results.records.failures import Mechanism
from netsim.simulation.dataplane.failures.failure import Failure
from netsim.simulation.dataplane.failures.missing_tasks import (
    explain_connection_to_frozen_task,
    explain_outage,
    explain_unavailable_task,
)
from netsim.simulation.dataplane.failures.named import NamedFailure
from netsim.simulation.dataplane.failures.replica_sets import explain_wait_for_members
from netsim.simulation.dataplane.tables import NEVER
from netsim.simulation.dataplane.tables.failures import Reason

_TASK_CAPACITY_REASONS = (Reason.CPU_LIMIT, Reason.THREADS, Reason.WORKERS, Reason.BACKLOG)
_MECHANISM_BY_REASON = {
    Reason.LINK_DELAY: Mechanism.LINK_DELAY,
    Reason.SLOW_NETWORK: Mechanism.SLOW_NETWORK,
    Reason.RESOLVER_LIMIT: Mechanism.RESOLVER_LIMIT,
    Reason.IPVS_EXPIRED: Mechanism.IPVS_EXPIRED,
    Reason.CALLER_EXITED: Mechanism.CALLER_EXITED,
}


def name_failure(failure: Failure) -> NamedFailure:
    """Return the cause of a failure.

    While a service that the request needs has no task, that is the cause wherever the request
    waited, because it would have failed without the wait too.
    """
    named = _explain_recorded_reason(failure)
    if named.is_congestion or named.cause.code == CauseCode.UNDETECTED_NODE:
        history = failure.history
        if service := history.find_missing_service(failure.workload, failure.time_ps):
            outage = explain_outage(failure, service, history.find_last_lost(service))
            return outage._replace(is_indirect=True)
    if named.is_congestion and failure.row.abandoned_at_id != NULL_ROW_INDEX:
        server = failure.names.get_server(failure.row.abandoned_at_id)
        named = named._replace(abandoned_at=server.task.endpoint)
    if failure.row.queue_reason in (Reason.NONE, failure.row.reason):
        return named
    return named._replace(queue=_describe_queue(failure), is_optional=failure.has_fallback)


def _explain_recorded_reason(failure: Failure) -> NamedFailure:
    if named := explain_connection_to_frozen_task(failure):
        return named
    if failure.frozen_node:
        return _explain_cpu(failure)
    if named := explain_wait_for_members(failure) or explain_unavailable_task(failure):
        return named
    named = (
        _explain_shortage(failure)
        or _explain_link(failure)
        or _explain_network(failure)
        or _explain_missing_entry(failure)
        or _explain_egress(failure)
        or _explain_call(failure)
    )
    reason = failure.row.reason
    is_starting = failure.call.server and failure.time_ps < failure.life.listening_ps
    if is_starting and reason <= Reason.LAST_LASTING_DROP:
        named = named._replace(task=failure.task)
    if reason == Reason.BLOCKED:
        nodes = tuple(each for each in (failure.node, *failure.call.nodes) if each)
        return named._replace(nodes=nodes)
    return named._replace(mechanism=_MECHANISM_BY_REASON.get(reason, named.mechanism))


def _describe_queue(failure: Failure) -> Message:
    row = failure.row
    if row.queue_reason in (Reason.POOL, Reason.CONCURRENCY_LIMIT):
        pool = failure.get_call_of(row.queue_place_id)
        return message("impact.pool_of", caller=pool.caller)
    return message(
        "impact.workers_of", service=failure.names.get_server(row.queue_place_id).task.endpoint
    )


def _explain_shortage(failure: Failure) -> NamedFailure | None:
    """Explain a wait for CPU time or a worker, which is an overload if tasks are missing."""
    row = failure.row
    call = failure.call
    if row.reason == Reason.CPU:
        is_at_callee = call.server is not None and call.server.node == failure.node
        service = call.callee if is_at_callee else call.caller
        task = failure.task if is_at_callee else call.client.source
        named = _explain_cpu(failure)
    elif row.reason in _TASK_CAPACITY_REASONS:
        server = failure.names.get_server(row.place_id)
        service = server.task.endpoint
        task = server.name
        callee = None if call.callee == service else call.callee
        code, text = _describe_task_capacity(row.reason, service, callee)
        named = failure.blame(code, service, text)
    else:
        return None
    initial_count = failure.history.count_serving(service, -NEVER)
    if failure.history.count_serving(service, failure.time_ps) < initial_count:
        text = message("impact.overload", service=service, shortage=named.cause.message)
        named = failure.blame(CauseCode.OVERLOAD, service, text)
    return named._replace(busy_task=task)


def _describe_task_capacity(
    reason: int, service: str, callee: str | None
) -> tuple[CauseCode, Message]:
    match reason:
        case Reason.CPU_LIMIT:
            return CauseCode.CPU_LIMIT, message("impact.cpu_limit", service=service)
        case Reason.THREADS:
            return CauseCode.THREADS, message("impact.threads", service=service)
        case Reason.WORKERS:
            return CauseCode.WORKERS, message("impact.workers", service=service, callee=callee)
    return CauseCode.BACKLOG, message("impact.backlog", service=service)


def _explain_cpu(failure: Failure) -> NamedFailure:
    node = failure.node
    if failure.frozen_node:
        text = message("impact.frozen", node=node)
        return failure.blame(CauseCode.CPU, node, text, Mechanism.FROZEN)
    if stolen := failure.history.find_peak_steal(node, failure.waiting_since_ps):
        text = message("impact.cpu_steal", node=node, fraction=stolen)
        return failure.blame(CauseCode.CPU, node, text, Mechanism.CPU_STEAL)
    return failure.blame(CauseCode.CPU, node, message("impact.cpu", node=node))


def _explain_link(failure: Failure) -> NamedFailure | None:
    """Explain packets that a link dropped or delayed."""
    node = failure.node
    link = failure.link
    port = None if node in failure.topology.model.nodes or "." not in node else link
    match failure.row.reason:
        case Reason.LINK_DOWN:
            text = message("impact.link_down", node=node, link=port)
            return failure.blame(CauseCode.LINK_DOWN, node, text, link=port)
        case Reason.PACKET_LOSS:
            text = message("impact.packet_loss", node=node, link=port)
            return failure.blame(CauseCode.PACKET_LOSS, node, text, link=port)
        case Reason.LINK_FULL:
            return failure.blame(
                CauseCode.LINK, node, message("impact.link_full", link=link), link=link
            )
        case Reason.LINK_DELAY:
            text = message("impact.link_delay", node=node, link=port)
            return failure.blame(CauseCode.LINK, node, text, link=port)
    return None


def _explain_network(failure: Failure) -> NamedFailure | None:
    """Explain packets that a node's kernel dropped, or that had no way to their destination."""
    node = failure.node
    client = failure.call.client
    match failure.row.reason:
        case Reason.RING_FULL:
            return failure.blame(
                CauseCode.RECEIVE_QUEUE, node, message("impact.ring_full", node=node)
            )
        case Reason.CONNTRACK_FULL:
            return failure.blame(CauseCode.CONNTRACK, node, message("impact.conntrack", node=node))
        case Reason.INVALID_PACKET:
            return failure.blame(
                CauseCode.CONNECTION_RESET, node, message("impact.invalid_packet", node=node)
            )
        case Reason.VIP_MOVED:
            return failure.blame_lost_node(node, Mechanism.FLOATING_ADDRESS)
        case Reason.PARTITION:
            side = _find_cut_off_side(failure)
            return failure.blame(
                CauseCode.PARTITION, side[0], message("impact.partition", nodes=side)
            )
        case Reason.BLOCKED:
            text = message("impact.blocked", service=failure.call.callee)
            return failure.blame(CauseCode.BLOCKED, node or client.node, text)
        case Reason.DAEMON_DEAD:
            text = message("impact.daemon_dead", caller=failure.call.caller, node=client.node)
            return failure.blame(CauseCode.DOCKERD, client.node, text)
        case Reason.DAEMON_PAUSED:
            text = message("impact.daemon_paused", caller=failure.call.caller, node=client.node)
            return failure.blame(CauseCode.DOCKERD, client.node, text)
        case Reason.MESH_CLOSED:
            return failure.blame(
                CauseCode.DOCKERD, failure.call.callee, message("impact.mesh_closed")
            )
        case Reason.MTU:
            network = client.networks[-1]
            return failure.blame(
                CauseCode.MTU, network, message("impact.mtu", network=network, node=node)
            )
    return None


def _explain_missing_entry(failure: Failure) -> NamedFailure | None:
    """Explain packets for whose destination a node had no neighbor and forwarding entries."""
    if failure.row.reason not in (Reason.NO_SERVER_ENTRY, Reason.NO_CALLER_ENTRY):
        return None
    call = failure.call
    is_reply = failure.row.reason == Reason.NO_CALLER_ENTRY
    owner = call.nodes[-1]
    name: str | None = call.callee
    if is_reply:
        reach = call.client.get_reachability(call.client.networks[0])
        source = failure.topology.servers.get(call.client.source)
        owner = call.nodes[0]
        name = source.task.endpoint if source and not reach.balancer else None
    text = message(
        "impact.missing_entry", node=failure.node, name=name, owner=owner, is_reply=is_reply
    )
    mechanism = Mechanism.NO_WAY_BACK if is_reply else None
    named = failure.blame(CauseCode.MISSING_ENTRY, failure.node, text, mechanism)
    return named._replace(nodes=(failure.node, owner), task=failure.task)


def _explain_egress(failure: Failure) -> NamedFailure | None:
    """Explain a failure at a firewall or the NAT gateway, or at a limit of an external service."""
    _, caller, service, _, _ = failure.call
    match failure.row.reason:
        case Reason.NO_GATEWAY_PORT:
            text = message("impact.gateway_ports", caller=caller, service=service)
            return failure.blame(CauseCode.GATEWAY_PORTS, service, text)
        case Reason.GATEWAY_IDLE:
            text = message("impact.gateway_idle", caller=caller, service=service)
            return failure.blame(CauseCode.GATEWAY_TIMEOUT, service, text)
        case Reason.FIREWALL_IDLE:
            text = message("impact.firewall_idle", caller=caller, service=service)
            return failure.blame(CauseCode.FIREWALL_TIMEOUT, service, text)
        case Reason.EXTERNAL_RATE_LIMIT:
            text = message("impact.external_rate", caller=caller, service=service)
            return failure.blame(CauseCode.RATE_LIMIT, service, text)
        case Reason.CONNECTION_LIMIT if service in failure.topology.scenario.external:
            text = message(
                "impact.connection_limit",
                caller=caller,
                service=service,
                limit=failure.topology.scenario.external[service].connections,
                kind="connections",
                reclaims=False,
            )
            return failure.blame(CauseCode.CONNECTIONS, service, text)
    return None


def _find_cut_off_side(failure: Failure) -> tuple[str, ...]:
    """Return the smaller of the two sides of the partition that the call had to cross."""
    ends = {failure.node, *failure.call.nodes}
    sides = failure.history.partition
    crossed = [side for side in sides if not ends.isdisjoint(side)]
    return min(crossed if len(crossed) > 1 else sides, key=len)


def _explain_ports(failure: Failure) -> NamedFailure:
    client, caller, service, _, _ = failure.call
    is_nat = failure.row.reason == Reason.NO_NAT_PORT
    # On loopback, the scarce ports are those of docker-proxy's own connection to the container.
    if not is_nat and client.get_reachability(client.networks[0]).kind == "proxy":
        text = message("impact.proxy_ports", node=client.node, service=service)
        return failure.blame(CauseCode.PORTS, client.node, text)
    text = message("impact.ports", caller=caller, service=service, is_nat=is_nat)
    return failure.blame(CauseCode.PORTS, caller, text)


def _explain_call(failure: Failure) -> NamedFailure:
    """Explain a failure at one of the two ends of a call."""
    if failure.row.reason in (Reason.NO_PORT, Reason.NO_NAT_PORT):
        return _explain_ports(failure)
    if failure.row.reason == Reason.CALLER_EXITED:
        text = message("impact.caller_exited", caller=failure.call.caller)
        return failure.blame(CauseCode.TASK_STOPPED, failure.call.caller, text)
    return (
        _explain_caller_limit(failure)
        or _explain_connection_limit(failure)
        or _explain_slow_or_degraded_callee(failure)
        or _explain_connection_error(failure)
    )


def _explain_caller_limit(failure: Failure) -> NamedFailure | None:
    """Explain a call that the caller's own pool or limits held back."""
    if failure.row.reason not in (Reason.POOL, Reason.RATE_LIMIT, Reason.CONCURRENCY_LIMIT):
        return None
    client, caller, service, _, _ = failure.get_call_of(failure.row.place_id)
    if failure.row.reason == Reason.POOL:
        text = message("impact.pool", caller=caller, service=service, size=client.max_connections)
        return failure.blame(CauseCode.CLIENT_POOL, caller, text)
    if failure.row.reason == Reason.RATE_LIMIT:
        text = message("impact.rate_limit", caller=caller, service=service)
        return failure.blame(CauseCode.RATE_LIMIT, caller, text)
    text = message("impact.concurrency_limit", caller=caller, service=service)
    return failure.blame(CauseCode.CONCURRENCY_LIMIT, caller, text)


def _explain_connection_limit(failure: Failure) -> NamedFailure | None:
    """Explain a connection that a task refused because it had too many."""
    _, caller, service, server, _ = failure.call
    if failure.row.reason != Reason.CONNECTION_LIMIT or not server:
        return None
    cap = find_connection_cap(failure.topology.model, server.task)
    if not cap:
        return None
    text = message(
        "impact.connection_limit",
        caller=caller,
        service=service,
        limit=cap.connections,
        kind=cap.cause_code,
        reclaims=server.task.spec.work.reclaim_at is not None,
    )
    return failure.blame(CauseCode(cap.cause_code), service, text)


def _explain_slow_or_degraded_callee(failure: Failure) -> NamedFailure | None:
    """Explain a call whose callee was degraded, or whose response came too late."""
    _, caller, service, _, _ = failure.call
    is_external = service in failure.topology.scenario.external
    callee = service if is_external else failure.task
    match failure.row.reason:
        case Reason.SLOW_SERVER if failure.history.may_hold_delayed_calls(callee, failure.time_ps):
            text = message("impact.hung_calls", caller=caller, service=service)
            return failure.blame(CauseCode.DEGRADED_TASK, service, text, Mechanism.HUNG_CALLS)
        case Reason.DEGRADED_TASK if is_external:
            code = CauseCode.DEGRADED_TASK
            text = message("impact.degraded_external", service=service)
        case Reason.DEGRADED_TASK:
            code = CauseCode.DEGRADED_TASK
            text = message("impact.degraded_task", task=failure.task)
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
    return failure.blame(code, service, text)


def _explain_connection_error(failure: Failure) -> NamedFailure:
    """Explain an error in resolving, connecting or delivering. Any other is unexplained."""
    _, caller, service, _, _ = failure.call
    match failure.row.reason:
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
            return failure.blame(
                CauseCode.UNEXPLAINED, failure.workload, message("impact.unexplained")
            )
    return failure.blame(code, service, text)
