"""What the loss of its node does to each service, for a swarm whose nodes are unknown.

A simulation would depend on nodes that netsim made up, and on which services it put together.
These rows follow from the service's own settings and Swarm's timers. They hold for any swarm that
has another node, and whose managers keep a majority.
"""

from __future__ import annotations

from typing import NamedTuple

from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.results.schema.base import SampledEstimate
from netsim.results.schema.causes import EventCauses
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.outcome import Outcome
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.fan_out import list_used_endpoints
from netsim.scenario.findings import FINDING_OVERRIDE_FILE
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.safety import (
    get_storage,
    is_assumed_service,
    is_data_store,
    list_stores_with_local_data,
)
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ServiceSpec

_NO_FIGURE = SampledEstimate(reason=message("node_loss.no_figure"))


class _Loss(NamedTuple):
    """How the loss of its node ends for a service."""

    result: Outcome
    code: CauseCode
    text: Message
    down_for_s: SampledEstimate = _NO_FIGURE


def list_rows_by_service(scenario: Scenario) -> list[FailureImpact]:
    """Return a row for each service that gets requests, has data or is at risk, the worst first."""
    if any(each.code == FINDING_OVERRIDE_FILE for each in scenario.findings):
        return []
    stores = list_stores_with_local_data(scenario)
    codes = ("pinned-service", "single-replica")
    named = [x for x in scenario.services if any(_has_finding(scenario, x, c) for c in codes)]
    rows = []
    for name in dict.fromkeys((*list_used_endpoints(scenario), *stores, *named)):
        spec = scenario.services.get(name)
        if spec is None or spec.is_job or is_assumed_service(name):
            continue
        if spec.is_global or spec.replicas:
            rows.append(_build_row(name, _predict_loss(scenario, name, has_data=name in stores)))
    return sorted(rows, key=lambda row: row.severity, reverse=True)


def _predict_loss(scenario: Scenario, name: str, *, has_data: bool) -> _Loss:
    spec = scenario.services[name]
    storage = get_storage(scenario, name)
    has_copies = spec.is_global or (spec.replicas or 0) > 1
    if find_replica_set_of(scenario, name) or storage == "replicated":
        return _Loss(Outcome.NOT_SIMULATED, CauseCode.FAILOVER, message("node_loss.has_peers"))
    if _has_constraint(spec, "node.hostname =="):
        return _stay_down(CauseCode.NO_SUITABLE_NODE, message("node_loss.pinned"))
    is_labeled = _has_constraint(spec, "node.labels.", "engine.labels.")
    if is_labeled and (has_data or not has_copies):
        return _stay_down(CauseCode.NO_SUITABLE_NODE, message("node_loss.labeled"))
    if spec.restart_policy.condition == "none" and not has_copies:
        return _stay_down(CauseCode.RESTART_POLICY, message("node_loss.not_replaced"))
    if proxy := _find_proxy_of_one_node(scenario, name):
        return _stay_down(CauseCode.NO_BACKEND, message("node_loss.needs_proxy", proxy=proxy))
    host = _name_eligible_nodes(spec)
    has_bind_mounts = storage == "host-files" or _has_finding(scenario, name, "relative-bind-mount")
    if has_data and not spec.is_global:
        has_paths = has_bind_mounts or _has_data_in_bind_mount(scenario, name)
        text = message("node_loss.data_lost", host=host, has_bind_mounts=has_paths)
        return _Loss(Outcome.DATA_LOST, CauseCode.NO_BACKEND, text)
    if has_copies:
        is_split = _has_finding(scenario, name, "unreplicated-data")
        text = message("node_loss.has_copies", host=host, is_split=is_split)
        return _Loss(Outcome.NOT_SIMULATED, CauseCode.UNDETECTED_NODE, text)
    down = estimate_rescheduling_s(scenario, spec)
    text = message(
        "node_loss.rescheduled",
        low_s=down.low,
        high_s=down.high,
        host=host,
        has_bind_mounts=has_bind_mounts,
        has_local_image=_has_finding(scenario, name, "local-image"),
        has_local_files=storage in ("local", "certificates") and not is_data_store(scenario, name),
        has_host_port=any(port.mode == "host" for port in spec.ports),
    )
    return _Loss(Outcome.NOT_SIMULATED, CauseCode.SINGLE_REPLICA, text, down)


def _find_proxy_of_one_node(scenario: Scenario, name: str) -> str | None:
    """Return the proxy that reaches a service only on its own node, if there is one."""
    callers = (call.source for call in get_call_graph(scenario).list_calls_to(name))
    return next((x for x in callers if _has_finding(scenario, x, "traefik-local-tasks")), None)


def _has_data_in_bind_mount(scenario: Scenario, name: str) -> bool:
    places = (x for each in scenario.findings for x in each.list_places())
    return any(
        each.code == "local-data" and name in each.subjects and not each.detail.params["is_volume"]
        for each in places
    )


def _name_eligible_nodes(spec: ServiceSpec) -> str:
    """Return `manager`, `worker` or `node`."""
    if _has_constraint(spec, "node.role == manager", "node.role != worker"):
        return "manager"
    if _has_constraint(spec, "node.role == worker", "node.role != manager"):
        return "worker"
    return "node"


def _has_finding(scenario: Scenario, name: str, code: str) -> bool:
    return any((code, name) in each.keys for each in scenario.findings)


def _has_constraint(spec: ServiceSpec, *starts: str) -> bool:
    """Return whether a constraint starts with one of these. `!=` on a label does not count."""
    rules = spec.placement.constraints
    return any(x.startswith(starts) and (x in starts or " == " in x) for x in rules)


def _stay_down(code: CauseCode, text: Message) -> _Loss:
    return _Loss(Outcome.NO_RECOVERY, code, text)


def estimate_rescheduling_s(scenario: Scenario, spec: ServiceSpec) -> SampledEstimate:
    """Return the least and the most time from the crash of a node until its task is started again.

    The least is that of a node whose next heartbeat was just due. The most is that of the Raft
    leader, whose successor must be elected and then waits twice as long. A split vote adds a second
    election. That, and the time that the new task takes to start, are not included.
    """
    constants = load_swarm_constants()
    period_ps = scenario.swarm.dispatcher_heartbeat
    shortest_ps = period_ps - constants.heartbeat_epsilon_ps
    longest_ps = period_ps + constants.heartbeat_epsilon_ps
    soonest_ps = (constants.grace_multiplier - 1) * shortest_ps
    election_ps = 2 * constants.election_ticks * constants.raft_tick_ps
    latest_ps = election_ps + constants.grace_multiplier_unknown * longest_ps
    delay_ps = spec.restart_policy.delay
    return SampledEstimate(
        low=(soonest_ps + delay_ps) / PS_PER_S,
        high=(latest_ps + delay_ps) / PS_PER_S,
        reason=message("node_loss.only_range"),
    )


def _build_row(name: str, loss: _Loss) -> FailureImpact:
    cause = Cause(code=loss.code, where=name, message=loss.text)
    is_ongoing = loss.result is Outcome.NO_RECOVERY
    return FailureImpact(
        kind="node",
        target=name,
        services=(name,),
        is_node_assumed=True,
        method="screened",
        result=loss.result,
        outcome=loss.result.summarize(loss.result),
        is_ongoing=is_ongoing,
        lost_data=(name,) if loss.result is Outcome.DATA_LOST else (),
        errors_for_s=loss.down_for_s,
        failed=_NO_FIGURE,
        failed_requests=_NO_FIGURE,
        observed_s=0.0,
        simulated_fraction=0.0,
        **dict(EventCauses.without_failures(cause, None)),
    )
