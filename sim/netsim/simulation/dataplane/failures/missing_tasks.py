"""Names the cause of a call that met no task, or one that had stopped or was not ready."""

from __future__ import annotations

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.path.dns import load_dns_constants
from netsim.results.records.failures import Mechanism
from netsim.scenario.schema.connection import ReconnectSpec
from netsim.scenario.schema.services import EndpointSpec, estimate_startup_ps
from netsim.scenario.schema.work import DISCOVERY_ONLY_AT_STARTUP
from netsim.simulation.dataplane.failures.failure import Failure
from netsim.simulation.dataplane.failures.named import NamedFailure
from netsim.simulation.dataplane.failures.replica_sets import explain_lost_member
from netsim.simulation.dataplane.setup.client import SimulatedClient
from netsim.simulation.dataplane.tables import NEVER
from netsim.simulation.dataplane.tables.failures import ConnectionPhase, Reason

_MISSING_TASK_REASONS = (Reason.NODE_DOWN, Reason.TASK_GONE, Reason.NO_BACKEND, Reason.PORT_CLOSED)
#: With these, a new connection is likely to reach a task that works.
_CAUSES_AT_ONE_TASK = (
    CauseCode.DEAD_CONNECTION,
    CauseCode.UNDETECTED_NODE,
    CauseCode.TASK_STOPPED,
    CauseCode.NOT_READY,
)
_CLIENT_KEY_BY_MECHANISM: dict[Mechanism | None, str] = {
    Mechanism.STALE_DNS: "dns",
    Mechanism.STALE_TASK_LIST: "discovery",
    Mechanism.RECONNECT_BACKOFF: "connection.reconnect",
    Mechanism.DEAD_CONNECTION: "connection.keepalive",
    Mechanism.KEPT_ALIVE: "connection",
    Mechanism.OLD_PRIMARY: "connection.on_promotion",
}


def explain_unavailable_task(failure: Failure) -> NamedFailure | None:
    """Return why a call's task could not answer, or None if it was running."""
    if _is_task_missing(failure):
        named = _explain_missing_task(failure)
        return named._replace(
            task=named.task or failure.task,
            client_setting=_find_client_setting(failure, named.mechanism),
            timer_ps=_find_timer_ps(failure, named.mechanism),
            is_per_connection=_is_per_connection(failure, named.cause),
            ejects_task=_ejects_task(failure),
        )
    server = failure.call.server
    life = failure.life
    is_starting = failure.time_ps < life.listening_ps and life.stopped_ps == NEVER
    if server and is_starting and failure.row.reason in (Reason.WORKERS, Reason.BACKLOG):
        return _explain_startup(failure, server.task.spec)
    return None


def explain_connection_to_frozen_task(failure: Failure) -> NamedFailure | None:
    """Blame a caller that still uses a task which Swarm has given up, because it is frozen."""
    server = failure.call.server
    if not (server and failure.is_on_silent_connection and failure.was_frozen(server.node)):
        return None
    is_removed = failure.life.removed_ps <= failure.time_ps
    is_given_up = is_removed or failure.row.reason == Reason.NO_SERVER_ENTRY
    if not is_given_up or failure.call.client.discovery_interval_ps is not None:
        return None
    setting = _find_client_setting(failure, Mechanism.DEAD_CONNECTION)
    return _explain_dead_connection(failure)._replace(task=server.name, client_setting=setting)


def _explain_dead_connection(failure: Failure) -> NamedFailure:
    client, caller, service, _, _ = failure.call
    has_timeout = client.spec.timeout is not None
    text = message(
        "impact.dead_connection", caller=caller, service=service, has_timeout=has_timeout
    )
    return failure.blame(CauseCode.DEAD_CONNECTION, service, text, Mechanism.DEAD_CONNECTION)


def _find_client_setting(failure: Failure, mechanism: Mechanism | None) -> str | None:
    """Return the scenario key that decides how long the caller lags behind the swarm."""
    key = _CLIENT_KEY_BY_MECHANISM.get(mechanism)
    if key is None:
        return None
    path = failure.names.client_paths.get((failure.call.caller, failure.call.client.spec.to))
    return None if path is None else f"{path}.{key}"


def _find_timer_ps(failure: Failure, mechanism: Mechanism | None) -> int:
    """Return after how long a caller looks for tasks again by itself, or 0 if it never does."""
    client = failure.call.client
    dns = client.spec.dns
    if mechanism is Mechanism.STALE_TASK_LIST:
        return client.discovery_interval_ps or 0
    if mechanism is Mechanism.RECONNECT_BACKOFF:
        return (client.spec.connection.reconnect or ReconnectSpec.defaults()).max_backoff
    is_once = dns.once or client.discovery_interval_ps == DISCOVERY_ONLY_AT_STARTUP
    if mechanism is Mechanism.STALE_DNS and not is_once:
        return load_dns_constants().ttl_ps if dns.cache is True else dns.cache
    return 0


def _is_per_connection(failure: Failure, cause: Cause) -> bool:
    client = failure.call.client
    policy = client.spec.connection
    is_pooled = client.call and policy.max_kept_connections and not policy.is_channel
    chooses_task = client.discovery_interval_ps is not None
    if (
        not is_pooled
        or chooses_task
        or failure.row.queue_reason
        or cause.code not in _CAUSES_AT_ONE_TASK
    ):
        return False
    if failure.row.connection_phase == ConnectionPhase.ESTABLISHED:
        return not failure.was_in_flight
    return not policy.connects_per_request and policy.max_idle is None


def _ejects_task(failure: Failure) -> bool:
    client = failure.call.client
    chooses_task = client.discovery_interval_ps is not None
    return bool(chooses_task and client.call and client.call.passive_check)


def _is_task_missing(failure: Failure) -> bool:
    reason = failure.row.reason
    call = failure.call
    if reason in (Reason.RESET, Reason.IPVS_EXPIRED):
        is_gone = min(failure.life.stopped_ps, failure.life.removed_ps) < NEVER
        return is_gone or (reason == Reason.RESET and bool(call.client.member_use))
    if reason in (Reason.DNS, Reason.DISCONNECTED):  # A name is withdrawn with its last task.
        return bool(failure.task) and not failure.history.has_serving(call.callee, failure.time_ps)
    if reason == Reason.PORT_CLOSED and call.server and failure.life.stopped_ps == NEVER:
        is_new = failure.life.listening_ps > -NEVER
        return is_new or bool(call.client.member_use)
    return reason in _MISSING_TASK_REASONS


def _explain_missing_task(failure: Failure) -> NamedFailure:
    """Explain a call that found no task, or one that had stopped or was not ready."""
    call = failure.call
    life = failure.life
    history = failure.history
    service = call.callee
    is_established = failure.row.connection_phase == ConnectionPhase.ESTABLISHED
    if use := call.client.member_use:
        return explain_lost_member(failure, use.access.replica_set)
    if failure.topology.scenario.is_external(service):  # The caller's own node is gone.
        return failure.blame_lost_node(call.client.node, Mechanism.NODE_ON_PATH)
    if failure.row.reason == Reason.PORT_CLOSED and call.server and life.stopped_ps == NEVER:
        return _explain_startup(failure, call.server.task.spec)
    was_cut_off = is_established and failure.was_in_flight and not life.lost_node
    is_unlisted = failure.row.reason == Reason.NO_BACKEND
    # Swarm takes a task out of the load balancers a moment before it stops the task.
    is_leaving = is_unlisted and life.removed_ps < NEVER and life.serves_at(failure.time_ps)
    if not was_cut_off and not is_leaving and not history.has_serving(service, failure.time_ps):
        return explain_outage(failure, service, failure.task)
    if closed := _explain_closed_entry(failure):
        return closed
    if failure.node and not (call.server and call.server.node == failure.node != call.entry_node):
        return _explain_lost_entry_node(failure)
    return _explain_outdated_caller(failure) or _explain_lost_task(failure)


def _explain_startup(failure: Failure, spec: EndpointSpec) -> NamedFailure:
    service = failure.call.callee
    lost_task = failure.history.find_last_lost(service)
    time_ps = max(failure.time_ps, failure.life.listed_ps)
    if lost_task and not failure.history.is_start_premature(service, time_ps):
        return explain_outage(failure, service, lost_task)
    startup_s = estimate_startup_ps(spec) / PS_PER_S
    text = message("impact.not_ready", service=service, startup_s=startup_s)
    return failure.blame(CauseCode.NOT_READY, service, text)


def _explain_lost_entry_node(failure: Failure) -> NamedFailure:
    node = failure.node
    is_established = failure.row.connection_phase == ConnectionPhase.ESTABLISHED
    is_kept_alive = is_established and failure.call.client.spec.connection.pool is not None
    if node != failure.call.entry_node:
        mechanism = Mechanism.NODE_ON_PATH
    elif is_kept_alive and failure.history.out_of_rotation_ps.get(node, NEVER) <= failure.time_ps:
        mechanism = Mechanism.KEPT_ALIVE
    else:
        mechanism = _get_balancer_mechanism(failure)
    return failure.blame_lost_node(node, mechanism)


def _get_balancer_mechanism(failure: Failure) -> Mechanism:
    balancer = failure.topology.model.outside.load_balancer
    if balancer.vrrp:
        return Mechanism.FLOATING_ADDRESS
    return Mechanism.BALANCER if balancer.healthcheck else Mechanism.UNCHECKED_BALANCER


def explain_outage(failure: Failure, service: str, lost_task: str) -> NamedFailure:
    """Blame a service that has had no task since it lost this one."""
    text = message("impact.no_task", service=service)
    return failure.blame(CauseCode.SINGLE_REPLICA, service, text)._replace(task=lost_task)


def _explain_closed_entry(failure: Failure) -> NamedFailure | None:
    """Explain a request from outside for which no entry node was left."""
    client = failure.call.client
    model = failure.topology.model
    if client.node in model.nodes:
        return None
    nodes = client.get_reachability(client.networks[0]).entry_nodes or model.entry_nodes()
    if not nodes or not all(map(failure.history.is_entry_closed, nodes)):
        return None
    text = message("impact.no_entry_node", caller=failure.call.caller, nodes=nodes)
    return failure.blame(CauseCode.NO_ENTRY_NODE, nodes[0], text)


def _explain_outdated_caller(failure: Failure) -> NamedFailure | None:
    """Return what kept a caller from using the running tasks, although Swarm knew them."""
    life = failure.life
    phase = failure.row.connection_phase
    (client, caller, service, server, _) = failure.call
    is_removed = server is None or life.removed_ps <= failure.time_ps
    if client.is_udp and server and _is_flow_stale(failure):
        text = message("impact.stale_flow", caller=caller, service=service)
        return failure.blame(CauseCode.STALE_BACKENDS, service, text)
    if phase == ConnectionPhase.ESTABLISHED:
        if life.lost_node and is_removed and client.discovery_interval_ps is None:
            return _explain_dead_connection(failure)
        if not life.lost_node:
            return None
    if _chooses_tasks(client):
        interval_ps = client.discovery_interval_ps
        dns = client.spec.dns
        is_unlisted = server is None or not life.lost_node or life.unlisted_ps <= failure.time_ps
        if interval_ps and failure.topology.flow_tables.polls_dns(client.source):
            is_unlisted |= is_removed
        if interval_ps and is_unlisted and failure.task:
            text = message(
                "impact.stale_task_list",
                caller=caller,
                service=service,
                interval_s=interval_ps / PS_PER_S,
            )
            return failure.blame(CauseCode.STALE_BACKENDS, service, text, Mechanism.STALE_TASK_LIST)
        is_once = interval_ps == DISCOVERY_ONLY_AT_STARTUP or dns.once
        if not interval_ps and is_removed and failure.task and (is_once or dns.cache):
            text = message("impact.stale_dns", caller=caller, service=service, is_once=is_once)
            return failure.blame(CauseCode.STALE_BACKENDS, service, text, Mechanism.STALE_DNS)
    if phase == ConnectionPhase.BACKOFF and is_removed:
        text = message("impact.reconnect_backoff", caller=caller, service=service)
        return failure.blame(
            CauseCode.RECONNECT_BACKOFF, service, text, Mechanism.RECONNECT_BACKOFF
        )
    return None


def _is_flow_stale(failure: Failure) -> bool:
    """Return whether an entry has kept a datagram from the backends. nftables expires none."""
    if failure.row.reason == Reason.NO_BACKEND:
        return True
    is_plain_nat = failure.topology.scenario.swarm.firewall_backend == "nftables"
    is_removed = failure.life.removed_ps <= failure.time_ps
    is_gone = failure.row.reason in _MISSING_TASK_REASONS
    return is_plain_nat and is_removed and is_gone and not _chooses_tasks(failure.call.client)


def _explain_lost_task(failure: Failure) -> NamedFailure:
    _, caller, service, server, _ = failure.call
    if failure.row.reason == Reason.NO_BACKEND or (server and failure.life.stopped_ps == NEVER):
        text = message("impact.no_backend", caller=caller, service=service)
        return failure.blame(CauseCode.NO_BACKEND, service, text)
    if failure.life.lost_node:
        return _explain_routing(failure, failure.topology.servers[failure.task].node)
    is_open = failure.row.connection_phase == ConnectionPhase.ESTABLISHED
    text = message("impact.task_stopped", service=service, is_established=is_open)
    return failure.blame(CauseCode.TASK_STOPPED, service, text)


def _chooses_tasks(client: SimulatedClient) -> bool:
    """Return whether a caller connects to the tasks themselves, and not to a VIP or the mesh."""
    has_balancer = client.get_reachability(client.networks[0]).balancer
    return not has_balancer or bool(client.discovery_interval_ps)


def _explain_routing(failure: Failure, node: str) -> NamedFailure:
    """Blame whatever chose a task on a lost node."""
    client = failure.call.client
    is_outside = client.node not in failure.topology.model.nodes
    if is_outside and client.get_reachability(client.networks[0]).kind == "host":
        return failure.blame_lost_node(node, _get_balancer_mechanism(failure))
    if not (client.call and _chooses_tasks(client)):
        return failure.blame_lost_node(node, Mechanism.SWARM_ROUTING)
    has_check = bool(client.call.active_check or client.call.passive_check)
    caller = failure.call.caller
    text = message("impact.caller_routing", caller=caller, node=node, has_check=has_check)
    return failure.blame(CauseCode.UNDETECTED_NODE, node, text, Mechanism.CALLER_ROUTING)
