"""What the evidence of a verdict shows by itself, without any further run."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from netsim.analysis.answer.state import add_causes
from netsim.analysis.capacity.assumption_ranges import describe_guesses, list_assumed_inputs
from netsim.analysis.capacity.bottlenecks.transfers import list_reached_ceilings
from netsim.analysis.capacity.cpu_ceilings import list_cpu_ceilings
from netsim.analysis.capacity.device_slowdowns import explain_userland_proxy
from netsim.analysis.capacity.explain import explain_failure
from netsim.analysis.capacity.slowdowns import explain_slowdowns, explain_syn_retransmissions
from netsim.analysis.capacity.trial import Trial, get_trial
from netsim.analysis.experiment.evidence import Evidence, find_worst, select_peaks
from netsim.analysis.experiment.judging import judge_as
from netsim.analysis.experiment.rates import (
    compute_load_rps,
    has_only_users_without_think_time,
    measure_rps,
)
from netsim.analysis.result_base import get_hostnames
from netsim.core.cause import Cause
from netsim.core.criteria import BUSY_UTILIZATION
from netsim.core.messages import Message, message
from netsim.results.cost import compute_monthly_cost
from netsim.results.impact.causes import measure_causes
from netsim.results.impact.health_checks import (
    explain_health_check_timeouts,
    list_unhealthy_services,
)
from netsim.results.metrics.placement import measure_final_placement
from netsim.results.schema.place import Place
from netsim.results.schema.summary import Summary, UnmodeledOption
from netsim.results.schema.thresholds import USERS_CAPACITY_CHECK
from netsim.scenario.assumptions import CALL_GUESS_KINDS
from netsim.scenario.fan_out import list_used_endpoints
from netsim.scenario.load_factor import list_counted_workloads, list_request_workloads
from netsim.scenario.peaks import get_peak_rates, has_constant_load
from netsim.scenario.schema.root import Scenario
from netsim.scenario.unknowns import list_missing_options, list_unknowns


def summarize_verdict(verdict: Sequence[Evidence], *, is_judged: bool = True) -> Summary:
    """Return what the evidence of `Runner.iter_verdict` shows.

    Without `is_judged`, it does not say whether the load is sustained.
    """
    original = verdict[0]
    trial = get_trial(original)
    assert trial is not None
    scenario = original.experiment.system
    records = original.records
    unknowns = list_unknowns(scenario)
    summary = Summary(
        is_load_assumed=scenario.is_load_assumed,
        unknowns=unknowns,
        missing_options=list_missing_options(scenario),
        cpu_ceilings=list_cpu_ceilings(scenario) if "cpu" in unknowns else (),
        slowdowns=explain_slowdowns(trial) if records[0].connections else (),
        causes=tuple(measure_causes(records)),
        final_placement=measure_final_placement(trial.model, records[0]),
        assumptions=tuple(list_assumed_inputs(scenario, {})),
        # A run lists the guesses on calls among its defaults, with the result of the other value.
        guesses=tuple(x for x in describe_guesses(scenario) if x.kind not in CALL_GUESS_KINDS),
        monthly_cost=compute_monthly_cost(trial.model),
        not_modeled=scenario.not_modeled,
        unmodeled_options=list_unmodeled_options(scenario),
        hostnames={name: host for name, host in get_hostnames(scenario).items() if host != name},
        **describe_load(scenario, verdict),
    )
    summary = add_causes(summary, _explain_unhealthy_services(original))
    summary = add_causes(summary, list_reached_ceilings(trial))
    update = _judge_current_load(summary, verdict, trial) if is_judged else {}
    update["peak_latency_s"] = _measure_peak_latency_s(verdict, summary.workload)
    return summary.model_copy(update=update)


def list_unmodeled_options(scenario: Scenario) -> tuple[UnmodeledOption, ...]:
    """Return the options that are not simulated, of the services that requests should reach."""
    notes = [each for each in scenario.not_modeled if each.kind.qualifies_verdict]
    reached = list_used_endpoints(scenario) if notes else []
    options = (
        UnmodeledOption(service=service, name=str(note.detail.params["setting"]))
        for service in reached
        for note in notes
        if service in note.subjects and note.detail.params.get("setting")
    )
    return tuple(dict.fromkeys(options))


def describe_load(scenario: Scenario, verdict: Sequence[Evidence]) -> dict[str, Any]:
    """Return the fields of a summary that give the main workload and the current load."""
    workload = _choose_main_workload(scenario, verdict)
    return {
        "workload": workload,
        "load_rps": compute_load_rps(scenario, verdict[0].records) if workload else None,
        "load_workloads": tuple(list_counted_workloads(scenario)),
    }


def _choose_main_workload(scenario: Scenario, verdict: Sequence[Evidence]) -> str | None:
    """Return the workload that the summary reports on, or None if none sent any requests.

    This is the one whose check decides the verdict, or comes closest to it. If no check names one,
    it is the workload with the most requests.
    """
    record = verdict[0].records[0]
    rates = {name: measure_rps(record, name) for name in list_request_workloads(scenario)}
    if not any(rates.values()):
        rates |= get_peak_rates(scenario)
    checks = [check for evidence in verdict for check in evidence.checks]
    checks.sort(key=lambda check: check.severity, reverse=True)
    for check in checks:
        if check.implicit and check.status == "pass":
            continue
        for name in rates:
            if check.place == Place("workload", name):
                return name
    if not any(rates.values()):
        return None
    return max(rates, key=rates.__getitem__)


def _explain_unhealthy_services(original: Evidence) -> list[Cause]:
    causes = []
    for name in list_unhealthy_services(original.records):
        spec = original.experiment.system.services[name]
        if spec.healthcheck:
            causes.append(explain_health_check_timeouts(name, spec))
    return causes


def _judge_current_load(
    summary: Summary, verdict: Sequence[Evidence], trial: Trial
) -> dict[str, object]:
    """Return the fields that say whether the load is sustained, as far as these runs show it."""
    original = verdict[0]
    scenario = original.experiment.system
    if summary.workload is None:
        return {"load_status": "idle"}
    if has_only_users_without_think_time(scenario):
        return {"load_status": "ok", "notes": (_explain_lack_of_think_time(summary, trial),)}
    if scenario.has_task_changes or list_unhealthy_services(original.records):
        return {}  # Only runs without these events can decide.
    no_fault = replace(original.experiment, event="none", scope="load")
    worst = find_worst([judge_as(no_fault, original), *select_peaks(verdict)])
    if any(check.text != USERS_CAPACITY_CHECK for check in worst.missed):
        return {"load_status": "failing", "overload_reason": explain_failure(worst)}
    return {"load_status": "ok"}


def _explain_lack_of_think_time(summary: Summary, trial: Trial) -> Message:
    busiest = trial.busiest_resource
    resource = None
    if busiest and busiest.utilization >= BUSY_UTILIZATION:
        resource = busiest.description
    has_counters = bool(trial.records[0].connections)  # The `flow` engine has none.
    # Such clients always fill their own pool, whatever keeps them waiting.
    is_only_pool_full = resource is None or (busiest is not None and busiest.is_on_load_generator)
    waits_for_proxy = is_only_pool_full and has_counters and any(explain_userland_proxy(trial))
    suspects = {each.cause_code for each in trial.bottleneck_candidates}
    return message(
        "summary.no_think_time",
        workload=summary.workload,
        resource=resource,
        is_delayed="port_reuse" in suspects or any(explain_syn_retransmissions(trial)),
        has_errors=any(cause.share for cause in summary.causes),
        waits_for_proxy=waits_for_proxy or "userland_proxy" in suspects,
    )


def _measure_peak_latency_s(
    verdict: Sequence[Evidence], workload: str | None
) -> dict[str, float | None]:
    """Return a workload's latency by percentile while a varying load is held at its first peak."""
    peaks = select_peaks(verdict)
    if has_constant_load(verdict[0].experiment.system) or not peaks:
        return {}
    metrics = peaks[0].workloads.get(workload or "")
    if metrics is None:
        return {}
    return {name: estimate.value for name, estimate in metrics.latency_s.items()}
