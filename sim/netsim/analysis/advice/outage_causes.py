"""Explains outages that last longer than it takes to detect a failure or to start a task."""

from __future__ import annotations

from collections.abc import Sequence

from netsim.analysis.advice.remedies import get_unready_traffic_period_ps
from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.results.metrics.dead_connections import find_dead_connection_used_after
from netsim.results.metrics.outage import has_high_latency_period
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failovers import FailoverMetrics
from netsim.scenario.call_graph import iter_callers, iter_calls, resolve_target_to_endpoint
from netsim.scenario.fan_out import find_required_endpoints, list_used_endpoints
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.schema.root import Scenario

#: Errors that end within this time of a recovery step are attributed to the wait for that step.
MAX_UNEXPLAINED_OUTAGE_S = 5


def explain_long_outage_after_crash(scenario: Scenario, event: FailoverMetrics) -> Cause | None:
    """Return why requests kept failing after the swarm had stopped routing to a crashed node.

    The cause is either a call without a timeout that hangs on the dead node, or a service that had
    all its tasks there. Return None if neither applies, or if `event` is not a crash.
    """
    outage_s, detected_s = event.outage_s.value or 0.0, event.gossip_removed_s.value
    if event.kind != "crash" or detected_s is None:
        return None
    model, nodes = build_model(scenario), set(event.nodes)
    used = list_used_endpoints(scenario)
    hosts = {name: {task.node.name for task in model.tasks_of(name)} for name in used}
    required = {
        n for n in find_required_endpoints(scenario) if not find_replica_set_of(scenario, n)
    }
    sole = [name for name in used if set() < hosts[name] <= nodes and name in required]
    replaced_s = event.replaced_s.value if sole else None
    if outage_s > max(detected_s, replaced_s or 0.0) + MAX_UNEXPLAINED_OUTAGE_S:
        for caller in used:
            for _, call in iter_calls(scenario.endpoints[caller]):
                callee = resolve_target_to_endpoint(scenario, call.to, caller)
                if call.timeout is None and nodes.intersection(hosts.get(callee, ())):
                    text = message("impact.hanging_calls", caller=caller, service=callee)
                    return Cause(code=CauseCode.DEAD_CONNECTION, where="calls", message=text)
    if replaced_s is None:
        return None
    text = message("impact.single_replica", services=sole, replaced_s=float(f"{replaced_s:.2g}"))
    return Cause(code=CauseCode.SINGLE_REPLICA, where=sole[0], message=text)


def explain_slow_reconnection(
    event: FailoverMetrics, records: Sequence[RunRecord], *, waits_for_task: bool
) -> Cause | None:
    """Return a `dead_connection` cause if clients kept using a connection to a lost task.

    Only use well after clients could have reached another task counts.

    Args:
        event: The measurements of the fault or operation.
        records: The runs that include it.
        waits_for_task: Whether clients need a replacement task. If false, they can reach another
            task as soon as gossip has removed the lost ones.

    Returns:
        The cause. None if the outage was short, requests were queueing, or no dead connection was
        used that late.
    """
    if event.gossip_removed_s.value is None:
        return None
    replaced_s = (event.replaced_s.value or 0.0) if waits_for_task else 0.0
    limit_s = max(event.gossip_removed_s.value, replaced_s) + MAX_UNEXPLAINED_OUTAGE_S
    if (event.outage_s.value or 0.0) <= limit_s or any(map(has_high_latency_period, records)):
        return None
    since_ps = round((event.at_s + limit_s) * PS_PER_S)
    return next(filter(None, (find_dead_connection_used_after(r, since_ps) for r in records)), None)


def explain_stale_dns(scenario: Scenario, services: Sequence[str], cause: Cause) -> Cause:
    """Add a client's DNS cache to the cause of lasting errors, if it can be the reason.

    This applies if a client keeps the task addresses of one of `services`, which lost tasks. A VIP
    never changes, so only DNS round robin is affected. Otherwise, `cause` is returned unchanged.
    """
    for path, caller in iter_callers(scenario):
        name = resolve_target_to_endpoint(scenario, caller.to)
        if name not in services or name not in scenario.services:
            continue
        is_dnsrr = scenario.services[name].endpoint_mode == "dnsrr"
        sees_tasks = is_dnsrr or caller.to.is_tasks
        if sees_tasks and (caller.dns.cache or caller.dns.once):
            text = message("impact.stale_dns", errors=cause.message, caller=path[1], service=name)
            return cause.model_copy(update={"message": text})
    return cause


def explain_overload(
    scenario: Scenario, event: FailoverMetrics, records: Sequence[RunRecord]
) -> Cause | None:
    """Return an `overload` cause if too few tasks were left after a fault or operation.

    The signs are queueing, and more failures than requests to dead or starting tasks can explain.
    """
    service = scenario.services.get(event.target)
    explained_s = event.gossip_removed_s.value or 0.0
    if service is not None:
        explained_s += get_unready_traffic_period_ps(scenario, event.target) / PS_PER_S
    lost_s = 60 * (event.error_budget_min.value or 0.0)
    is_alone = service is not None and service.replicas == 1 and not service.is_global
    if is_alone or lost_s <= explained_s + MAX_UNEXPLAINED_OUTAGE_S:
        return None
    if any(map(has_high_latency_period, records)):
        where = event.target if service else "nodes"
        return Cause(code=CauseCode.OVERLOAD, where=where, message=message("impact.overload"))
    return None
