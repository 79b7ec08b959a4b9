"""Evaluates the thresholds that apply although the scenario does not list them.

They keep a run from passing while the swarm is plainly unhealthy. In the order of their verdicts:

1. Workloads have at most 1% errors, recover from each event and build no backlog.
2. Sessions stay connected.
3. Queues and asynchronous calls keep up, and their work does not fail.
4. CPU credits, hard limits, services and resources suffice for the load.
5. Tasks stay healthy.
6. No finding has an effect on the verdict.
7. The model can be trusted. If it cannot, the verdict is inconclusive.
8. Rolling updates and scaling complete.

Only 6 and 8 apply if netsim had to assume the load. `thresholds: []` turns all of them off.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from netsim.core.criteria import BUSY_UTILIZATION
from netsim.core.messages import Message, message
from netsim.network.limits.proxies import check_backend_slots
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
from netsim.results.thresholds.findings import judge_findings
from netsim.results.thresholds.lost_data import judge_data
from netsim.results.thresholds.saturation import judge_capacity, judge_cpu_credits
from netsim.results.thresholds.verdict import (
    build_condition_verdict,
)
from netsim.results.unverified_events import find_unverified_events
from netsim.scenario.open_load import split_endpoints_by_load
from netsim.scenario.schema.root import Scenario


def evaluate_implicit_thresholds(metrics: RunMetrics) -> list[ThresholdResult]:
    """Evaluate the default checks that apply although the scenario does not list them.

    If netsim had to assume the load, only the deployment is checked, because an assumption must not
    fail a run.
    """
    scenario = metrics.model.scenario
    if not scenario.has_implicit_thresholds:
        return []
    warnings = (warning for record in metrics.records for warning in record.warnings)
    unverified = find_unverified_events(metrics.model, metrics.records[0])
    findings = collect_findings(metrics.measured_model, warnings, unverified)
    of_findings = list(judge_findings(findings))
    verdicts: list[ThresholdResult] = []
    if scenario.is_load_assumed:
        # Without a load or a threshold, there is no pass to prevent.
        can_pass = scenario.thresholds or any(x.is_incomplete for x in scenario.assumptions)
        verdicts += [each for each in of_findings if can_pass or each.status == "fail"]
    else:
        verdicts += _judge_load(metrics, [each for each in of_findings if each.kind == "limit"])
        verdicts += [each for each in of_findings if each.kind != "limit"]
        verdicts += _judge_model_validity(metrics)
    verdicts += _judge_rollouts(scenario, metrics.records)
    if not scenario.are_nodes_assumed:
        verdicts += judge_data(metrics)
    return verdicts


def _judge_load(
    metrics: RunMetrics, exceeded_limits: Sequence[ThresholdResult]
) -> Iterator[ThresholdResult]:
    """Yield the verdicts that depend on the load.

    Formulas predict the usage of a limit, so it fails even if a run is too short to reach it.
    """
    scenario = metrics.model.scenario
    for kind in work_kinds.KINDS:
        yield from kind.list_default_checks(metrics)
    yield from judge_cpu_credits(metrics)
    yield from exceeded_limits or _judge_limits_of_survivors(metrics)
    open_loop_endpoints, _ = split_endpoints_by_load(scenario)
    for name in sorted(open_loop_endpoints):
        yield from judge_backlog(Place("service", name), metrics)
    yield from judge_capacity(metrics)
    yield from _judge_health(metrics)


def _judge_limits_of_survivors(metrics: RunMetrics) -> list[ThresholdResult]:
    survivors = metrics.surviving_model
    if survivors is None or not survivors.down_nodes:
        return []
    return list(judge_findings([x for x in collect_findings(survivors) if x.is_exceeded_limit]))


def _judge_health(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    """Yield a failure if tasks fail their health checks without any fault or operation."""
    unhealthy = list_unhealthy_services(metrics.records)
    if unhealthy and not metrics.model.scenario.has_events:
        reason = message("overload.unhealthy", services=unhealthy)
        yield build_condition_verdict("health", "healthy", message("implicit.healthy"), reason)


def _judge_model_validity(metrics: RunMetrics) -> Iterator[ThresholdResult]:
    """Yield an inconclusive verdict for each gap in the model that could hide an overload."""
    for limit in check_backend_slots(metrics.model):
        if limit.usage > 1 and _get_utilization(metrics) * limit.usage > BUSY_UTILIZATION:
            condition = message("implicit.slots")
            yield build_condition_verdict(
                "upstreams", f"limits.{limit.id}", condition, limit.detail, "inconclusive"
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
