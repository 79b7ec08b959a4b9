"""Crashes one node in a scenario without faults, to show what a node failure costs."""

from __future__ import annotations

from collections.abc import Callable

import numpy as np

from netsim.analysis.advice.fault_impact import MAX_FAILURES_LEFT_BY_REMEDY_FRACTION
from netsim.analysis.advice.remedies import propose_call_timeouts
from netsim.analysis.advice.steady_state import count_requests, to_steady_state
from netsim.core.time_units import PS_PER_S
from netsim.network.limits.node_loss import find_irreplaceable_nodes
from netsim.network.model.entities import Model
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.metrics.recovery import count_requests_and_responses, is_success_rate_degraded
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.summary import NodeFailure, Performance, Recommendation, RequestRates
from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.scenario.schema.root import Scenario

CRASH_AT_S = 1
# Managers mark a silent node as Down after 10 to 15 s, and new tasks start about 5 s later.
OBSERVATION_AFTER_CRASH_S = 25
# The crash is skipped if it would take more events than both of these limits allow.
MAX_CRASH_RUN_TO_BASELINE_EVENTS_RATIO = 3.0
MIN_EVENT_BUDGET_FOR_CRASH_SIMULATION = 1e6
# If a larger fraction of the requests fails, callers are probably blocked by dead tasks.
MIN_ERROR_RATE_TO_SUSPECT_HUNG_CALLS = 0.2


def simulate_node_failure(
    model: Model, baseline: RunRecord, simulate: Callable[[Scenario], RunRecord | None]
) -> NodeFailure | None:
    """Crash the node whose failure is likely to hurt most, and observe the swarm for 25 s.

    Args:
        model: The model of a scenario without faults.
        baseline: Its first run.
        simulate: Simulates one run of a variant. Returns None if it is interrupted.

    Returns:
        The impact. None if there is no swarm of several nodes, if requests already fail with all
        nodes up, or if the simulation would take too long.
    """
    scenario = model.scenario
    duration_ps = (CRASH_AT_S + OBSERVATION_AFTER_CRASH_S) * PS_PER_S
    events = baseline.events * duration_ps / max(1, baseline.simulated_ps)
    if (
        events
        > max(
            MAX_CRASH_RUN_TO_BASELINE_EVENTS_RATIO * baseline.events,
            MIN_EVENT_BUDGET_FOR_CRASH_SIMULATION,
        )
        or is_success_rate_degraded(*count_requests_and_responses(baseline))
        or scenario.has_planned_events
        or scenario.cluster_store is not None
        or len(model.nodes) < 2
    ):
        return None
    # Prefer a node that a service cannot do without. Among equals, take the busiest.
    stranded = find_irreplaceable_nodes(model)
    hosts = stranded or {task.node.name for tasks in model.services.values() for task in tasks}
    busy_cpus = ResourceTable.from_records(baseline.resources).sum_cpu_busy_ps()
    node = max(sorted(hosts), key=lambda name: busy_cpus.get(name, 0), default=None)
    if node is None:
        return None
    variant = to_steady_state(scenario).model_copy(
        update={
            "duration": duration_ps,
            "warmup": min(scenario.warmup_ps, CRASH_AT_S * PS_PER_S),
            "thresholds": (),
            "faults": (FaultSpec.model_validate({"at": f"{CRASH_AT_S}s", "crash": node}),),
        }
    )
    record = simulate(variant)
    if record is None:
        return None
    crash = compute_failover_metrics([record])[0]
    requests = count_requests(baseline) / baseline.duration_ps * duration_ps
    callers_hang = crash.failed_requests > MIN_ERROR_RATE_TO_SUSPECT_HUNG_CALLS * requests
    return NodeFailure(
        node=node,
        services=tuple(
            name
            for name, tasks in sorted(model.services.items())
            if any(task.node.name == node for task in tasks)
        ),
        stranded_services=tuple(sorted(stranded.get(node, ()))),
        at_s=CRASH_AT_S,
        observed_s=OBSERVATION_AFTER_CRASH_S,
        outcome=crash.outcome,
        cause=crash.cause,
        failed_requests=crash.failed_requests,
        errors_for_s=crash.outage_s.value,
        replaced_s=crash.replaced_s.value,
        recovered_s=crash.recovered_s.value,
        series=_compute_request_rates(record),
        recommendation=(
            _recommend_call_timeouts(variant, crash.failed_requests, simulate)
            if callers_hang
            else None
        ),
    )


def _recommend_call_timeouts(
    scenario: Scenario, failed_requests: float, simulate: Callable[[Scenario], RunRecord | None]
) -> Recommendation | None:
    """Simulate a node crash again with timeouts on service calls, and recommend them if they help.

    `failed_requests` is the number of failures without the timeouts. Return None unless the
    timeouts prevent most of those failures.
    """
    for change in propose_call_timeouts(scenario):
        record = simulate(change.apply_to(scenario))
        remaining = (
            compute_failover_metrics([record])[0].failed_requests if record else failed_requests
        )
        if remaining < MAX_FAILURES_LEFT_BY_REMEDY_FRACTION * failed_requests:
            return Recommendation(
                goal="node_failure",
                title=change.title,
                notes=change.notes,
                set=dict(change.cli_overrides),
                before=Performance(failed_requests=failed_requests),
                after=Performance(failed_requests=remaining),
            )
    return None


def _compute_request_rates(record: RunRecord) -> tuple[RequestRates, ...]:
    workloads = list(record.workloads.values())
    slice_s = workloads[0].slice_ps / PS_PER_S
    rates = (
        np.sum([workload.request_totals_by_end_slice[:, :2] for workload in workloads], axis=0)
        / slice_s
    )
    return tuple(
        RequestRates(t_s=index * slice_s, completed_per_s=completed, failed_per_s=failed)
        for index, (completed, failed) in enumerate(rates.tolist())
    )
