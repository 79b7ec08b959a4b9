"""Decides what each finding does to the verdict on one model.

A finding comes with the effect of its kind, or with a weaker one if its evidence is weak. It loses
that effect if no request depends on its subjects, or if the model rules it out.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence

from netsim.network.limits.max_connections import enforced_connection_limits
from netsim.network.model.entities import Model
from netsim.network.model.ranking import can_host
from netsim.network.model.rescheduling import can_change_node
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.findings import (
    FINDING_REFUSED_BY_DOCKER,
    FINDING_WILL_NOT_DEPLOY,
    Finding,
)

#: The limits whose value may be a guess. They count only if the simulation enforces them.
_LIMITS_WITH_ASSUMED_DEFAULTS = ("connections", "open-files")


def settle_effects(model: Model, findings: Sequence[Finding]) -> list[Finding]:
    """Return unmerged findings with their effect on this model. A certain failure is an error."""
    codes = {each.code for each in findings}
    needs_path = any(x.kind.needs_requests and x.verdict_effect != "none" for x in findings)
    unreached = set(list_unreached_services(model.scenario) if needs_path else ())
    settled = []
    for original in findings:
        finding = _rate_by_placement(model, original)
        if finding.verdict_effect == "none":
            settled.append(finding)
        elif _is_off_path(finding, unreached) or _is_ruled_out(model, finding, codes):
            settled.append(finding.with_effect("none"))
        elif finding.verdict_effect == "fails":
            settled.append(finding.model_copy(update={"severity": "error"}))
        else:
            settled.append(finding)
    if model.scenario.has_implicit_thresholds:
        return settled
    return [each.with_effect("none") for each in settled]


def _rate_by_placement(model: Model, finding: Finding) -> Finding:
    """Weaken the finding that a client of the Swarm API is on a worker, unless it must be."""
    name = finding.subjects[0] if finding.code == "swarm-api-on-worker" else None
    if name not in model.scenario.services:
        return finding
    spec = model.scenario.services[name]
    groups = {node.group for node in model.nodes.values() if can_host(node, spec)}
    roles = {model.scenario.nodes[group].role for group in groups}
    if roles == {"worker"}:
        return finding
    if "worker" not in roles or model.scenario.are_nodes_assumed:
        return finding.with_effect("none")
    return finding if spec.is_global else finding.with_effect("prevents_pass")


def _is_off_path(finding: Finding, unreached: set[str]) -> bool:
    """Return whether a finding is only about services on which no request depends."""
    names = finding.subjects
    return finding.kind.needs_requests and bool(names) and unreached.issuperset(names)


def _is_ruled_out(model: Model, finding: Finding, codes: Collection[str]) -> bool:
    if finding.code == FINDING_REFUSED_BY_DOCKER:
        return FINDING_WILL_NOT_DEPLOY not in codes  # The user ignores their summary.
    if finding.code in _LIMITS_WITH_ASSUMED_DEFAULTS:
        return all(finding.detail != each.detail for each in enforced_connection_limits(model))
    if finding.detail.code == "stack.traefik_local_tasks":
        return _stays_with_backends(model, finding.subjects[0])
    return False


def _stays_with_backends(model: Model, proxy: str) -> bool:
    """Return whether each task of a proxy always has a task of each backend on its node."""
    calls = get_call_graph(model.scenario).calls_by_caller[proxy]
    backends = {name for call in calls for name in call.callees} & model.services.keys()
    if any(can_change_node(model, name) for name in backends):
        return False
    nodes = set(model.nodes if can_change_node(model, proxy) else model.placement[proxy])
    return all(nodes <= set(model.placement[name]) for name in backends)
