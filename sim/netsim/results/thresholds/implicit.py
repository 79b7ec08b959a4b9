"""Evaluates the thresholds that apply although the scenario does not list them.

They keep a run from passing while the swarm is plainly unhealthy. In the order of their verdicts:

1. Workloads have at most 1% errors, recover from each event and build no backlog.
2. Sessions stay connected.
3. Queues and asynchronous calls keep up, and their work does not fail.
4. CPU credits, hard limits, services and resources suffice for the load.
5. Tasks stay healthy and reachable.
6. The model can be trusted. If it cannot, the verdict is inconclusive.
7. The stack can serve, Docker accepts every task, and rolling updates and scaling complete.

Only the last applies if netsim had to assume the load. `thresholds: []` turns all of them off.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from netsim.core.criteria import BUSY_UTILIZATION
from netsim.core.messages import Message, message
from netsim.network.limits.max_connections import enforced_connection_limits
from netsim.network.limits.proxies import check_backend_slots
from netsim.network.model.entities import Model
from netsim.network.path.unreachable_tasks import FINDING_UNREACHABLE_TASKS
from netsim.results.findings import collect_findings
from netsim.results.impact.health_checks import list_unhealthy_services
from netsim.results.measured_load import explain_possible_overload
from netsim.results.metrics.failovers import is_superseded
from netsim.results.metrics.run_metrics import RunMetrics
from netsim.results.records.run_record import RecoveryOutcome, RunRecord
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import Status, ThresholdResult
from netsim.results.thresholds import work_kinds
from netsim.results.thresholds.accounts import judge_backlog
from netsim.results.thresholds.lost_data import judge_data
from netsim.results.thresholds.saturation import judge_capacity, judge_cpu_credits
from netsim.results.thresholds.verdict import (
    build_condition_verdict,
)
from netsim.scenario.fan_out import list_used_endpoints
from netsim.scenario.findings import FINDING_WILL_NOT_DEPLOY, Finding
from netsim.scenario.measurement_fit import FINDING_CONTRADICTS_MEASUREMENT
from netsim.scenario.open_load import split_endpoints_by_load
from netsim.scenario.schema.root import Scenario

#: The findings of limits whose value may be a guess. They only fail if the limit is enforced.
_LIMITS_WITH_ASSUMED_DEFAULTS = ("connections", "open-files")
#: The finding for a task that dockerd rejects, although the simulation starts it.
_FINDING_REJECTED_TASK = "cpu.limit"


def evaluate_implicit_thresholds(metrics: RunMetrics) -> list[ThresholdResult]:
    """Evaluate the default checks that apply although the scenario does not list them.

    If netsim had to assume the load, only the deployment is checked, because an assumption must not
    fail a run.
    """
    scenario = metrics.model.scenario
    if not scenario.has_implicit_thresholds:
        return []
    warnings = (warning for record in metrics.records for warning in record.warnings)
    findings = collect_findings(metrics.measured_model, warnings)
    verdicts: list[ThresholdResult] = []
    if not scenario.is_load_assumed:
        verdicts += _judge_load(metrics, findings)
    verdicts += _judge_stack(scenario, findings)
    verdicts += [_fail_limit(each) for each in findings if each.code == _FINDING_REJECTED_TASK]
    verdicts += _judge_rollouts(scenario, metrics.records)
    if not scenario.are_nodes_assumed:
        verdicts += judge_data(metrics)
    return verdicts


def judge_stack_file(scenario: Scenario) -> list[ThresholdResult]:
    """Return a failure if `docker stack deploy` would reject a stack file.

    Only the verdict includes it, so that the other answers still describe the corrected file.
    """
    rejections = [each for each in scenario.findings if each.code == FINDING_WILL_NOT_DEPLOY]
    if not (rejections and scenario.has_implicit_thresholds):
        return []
    condition = message("implicit.deploys")
    return [build_condition_verdict("stack", "deploys", condition, rejections[0].detail)]


def judge_input(scenario: Scenario) -> list[ThresholdResult]:
    """Return an inconclusive verdict if the simulation lacks input that can decide the others."""
    findings = [each for each in scenario.findings if each.kind.blocks_pass]
    has_load = not scenario.is_load_assumed or any(x.is_incomplete for x in scenario.assumptions)
    if not (findings and scenario.has_implicit_thresholds and (has_load or scenario.thresholds)):
        return []
    condition = message("implicit.whole_input")
    reason = message("merged.sentences", sentences=[each.detail for each in findings[:3]])
    return [build_condition_verdict("input", "input", condition, reason, "inconclusive")]


def _judge_stack(scenario: Scenario, findings: Sequence[Finding]) -> Iterator[ThresholdResult]:
    """Yield a failure if the stack file shows that a service on the request path cannot serve."""
    fatal = [each for each in findings if each.stops_service]
    used = set(list_used_endpoints(scenario)) if fatal else set()
    for finding in fatal:
        if not used.isdisjoint(finding.subjects):
            yield build_condition_verdict(
                "stack", "serves", message("implicit.serves"), finding.detail
            )
            return


def _judge_load(metrics: RunMetrics, findings: Sequence[Finding]) -> Iterator[ThresholdResult]:
    """Yield the verdicts that depend on the load."""
    scenario = metrics.model.scenario
    for kind in work_kinds.KINDS:
        yield from kind.list_default_checks(metrics)
    yield from judge_cpu_credits(metrics)
    yield from _judge_limits(metrics, findings)
    open_loop_endpoints, _ = split_endpoints_by_load(scenario)
    for name in sorted(open_loop_endpoints):
        yield from judge_backlog(Place("service", name), metrics)
    yield from judge_capacity(metrics)
    yield from _judge_health(metrics)
    yield from _judge_reachability(findings)
    yield from _judge_model_validity(metrics, findings)


def _judge_limits(metrics: RunMetrics, findings: Sequence[Finding]) -> list[ThresholdResult]:
    """Fail the limits that the swarm exceeds, or else those that its surviving nodes exceed."""
    if exceeded := _fail_exceeded_limits(metrics.measured_model, findings):
        return exceeded
    survivors = metrics.surviving_model
    if survivors is None or not survivors.down_nodes:
        return []
    return _fail_exceeded_limits(survivors, collect_findings(survivors))


def _fail_exceeded_limits(model: Model, findings: Sequence[Finding]) -> list[ThresholdResult]:
    """Return a failed verdict for each kind of exceeded capacity limit, such as a conntrack table.

    Usage is predicted by formulas, so a limit fails even if a run is too short to reach it.
    """
    first_by_code = {}
    for finding in (each for each in reversed(findings) if each.is_exceeded_limit):
        is_assumed = finding.code in _LIMITS_WITH_ASSUMED_DEFAULTS
        enforced = (limit.detail for limit in enforced_connection_limits(model))
        if not is_assumed or finding.detail in enforced:
            first_by_code[finding.code] = finding
    return [_fail_limit(finding) for finding in first_by_code.values()]


def _fail_limit(finding: Finding) -> ThresholdResult:
    condition = message("implicit.limit", limit=finding.code)
    return build_condition_verdict("limit", f"limits.{finding.code}", condition, finding.detail)


def _judge_health(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    """Yield a failure if tasks fail their health checks without any fault or operation."""
    unhealthy = list_unhealthy_services(metrics.records)
    if unhealthy and not metrics.model.scenario.has_events:
        reason = message("overload.unhealthy", services=unhealthy)
        yield build_condition_verdict("health", "healthy", message("implicit.healthy"), reason)


def _judge_reachability(findings: Sequence[Finding]) -> Iterator[ThresholdResult]:
    """Yield one failure if any tasks cannot be reached."""
    for finding in findings:
        if finding.code == FINDING_UNREACHABLE_TASKS:
            condition = message("implicit.reachable")
            yield build_condition_verdict("reachability", "reachable", condition, finding.detail)
            return


def _judge_model_validity(
    metrics: RunMetrics, findings: Sequence[Finding]
) -> Iterator[ThresholdResult]:
    """Yield an inconclusive verdict for each gap in the inputs that could hide an overload."""
    for finding in findings:
        if proxy := finding.proxy_without_calls:
            condition = message("implicit.forwards", proxy=proxy)
            reason = message("implicit.no_calls")
            yield build_condition_verdict(
                "upstreams", f"services.{proxy}.upstreams", condition, reason, "inconclusive"
            )
    for limit in check_backend_slots(metrics.model):
        if limit.usage > 1 and _get_utilization(metrics) * limit.usage > BUSY_UTILIZATION:
            condition = message("implicit.slots")
            yield build_condition_verdict(
                "upstreams", f"limits.{limit.id}", condition, limit.detail, "inconclusive"
            )
    missed = [each for each in findings if each.code == FINDING_CONTRADICTS_MEASUREMENT]
    if missed:
        condition = message("implicit.reproduces")
        yield build_condition_verdict(
            "calibration", "measured", condition, missed[0].detail, "inconclusive"
        )
    if risk := explain_possible_overload(metrics):
        yield build_condition_verdict(
            "calibration", "headroom", message("implicit.headroom"), risk, "inconclusive"
        )


def _get_utilization(metrics: RunMetrics) -> float:
    return (metrics.bottleneck.utilization.value or 0.0) if metrics.bottleneck else 0.0


def _judge_rollouts(scenario: Scenario, records: Sequence[RunRecord]) -> Iterator[ThresholdResult]:
    """Judge whether the rolling updates and the scaling of each service completed in every run."""
    for verb, service in _list_rollouts(scenario):
        events = _find_events(records, verb, service)
        outcomes = [record.outcomes[index] for record, index in events]
        violation = _explain_failed_rollout(outcomes)
        status: Status = "inconclusive"  # Without a violation, the verdict passes regardless.
        if violation:
            status = "fail"
        elif any("replaced_s" in outcome.missed_milestones for outcome in outcomes):
            violation = message("implicit.rollout_in_progress", verb=verb)
        elif events and all(is_superseded(record, index) for record, index in events):
            continue  # The scenario itself cancels it.
        yield build_condition_verdict(
            "rollout",
            f"services.{service}.{verb}d",
            message("implicit.rollout", verb=verb, service=service),
            violation,
            status,
            place=Place("service", service),
        )


def _list_rollouts(scenario: Scenario) -> list[tuple[str, str]]:
    """Return each pair of a verb ("update" or "scale") and a service in the operations, once."""
    rollouts = []
    for operation in scenario.operations:
        rollouts += [("update", service) for service in operation.update or ()]
        rollouts += [("scale", service) for service in operation.scale or ()]
    return list(dict.fromkeys(rollouts))


def _find_events(
    records: Sequence[RunRecord], kind: str, target: str
) -> list[tuple[RunRecord, int]]:
    """Return the run and the index of each matching event that has an outcome."""
    events = []
    for record in records:
        for index, event in enumerate(record.failovers[: len(record.outcomes)]):
            if event["kind"] == kind and event["target"] == target:
                events.append((record, index))
    return events


def _explain_failed_rollout(outcomes: Sequence[RecoveryOutcome]) -> Message | None:
    """Return the cause in the first run in which a rollout got stuck or was rolled back."""
    for outcome in outcomes:
        has_failed = outcome.state == "not_recovered" or outcome.is_rolled_back
        if has_failed and outcome.cause:
            return outcome.cause.message
    return None
