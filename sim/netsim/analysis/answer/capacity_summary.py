"""Explains a max load: its bottleneck and its caveats."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple

from netsim.analysis.answer.curve import draw_curve
from netsim.analysis.answer.doubts import name_guessed_rates
from netsim.analysis.answer.resource_limits import rank_limits
from netsim.analysis.answer.state import add_causes
from netsim.analysis.capacity.bottlenecks.base import TARGET_UTILIZATION, BottleneckCandidate
from netsim.analysis.capacity.caveats import list_capacity_caveats
from netsim.analysis.capacity.explain import explain_failure
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.root_cause import (
    RootCause,
    explain_limit,
    find_cause_of_failure,
    find_first_miss,
    find_root_cause,
)
from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.rates import compute_load_rps
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.recommend.load import CapacityLimit
from netsim.core.messages import Message, message
from netsim.results.schema.summary import Capacity, LoadStatus, Summary
from netsim.scenario.peaks import has_constant_load


class Bottlenecks(NamedTuple):
    """What sets the max load, and what users suffer from at the current load."""

    at_max_load: RootCause | None = None
    at_current_load: RootCause | None = None


def find_bottlenecks(runner: Runner, found: MaxLoad) -> Bottlenecks:
    """Return the resources whose enlargement helps. That may add a failing load to `found`."""
    at_max_load = find_root_cause(runner, found)
    return Bottlenecks(at_max_load, _find_current_problem(runner, found.evidence[1.0], at_max_load))


def explain_max_load(
    runner: Runner, found: MaxLoad, bottlenecks: Bottlenecks | None, summary: Summary
) -> CapacityLimit:
    """Return a max load and a copy of a summary that describes it. This simulates nothing.

    `bottlenecks` is None if they have not been sought.
    """
    at_max_load, at_current_load = bottlenecks or Bottlenecks()
    load_rps = _find_load_rps(found.evidence[1.0], summary)
    found = found.narrow()
    capacity = _describe_capacity(runner, found, at_max_load, load_rps)
    update = {
        "load_rps": load_rps,
        "load_status": _classify_load_status(found, bottlenecks),
        "overload_reason": _explain_overload(found),
        "capacity": capacity,
        "curve": draw_curve(found, summary.workload),
        "notes": (*_iter_guessed_limits(found, at_max_load), *_list_notes(found)),
    }
    if at_current_load:
        summary = add_causes(summary, [at_current_load.to_cause()])
    suspects = _list_suspects(at_current_load, at_max_load)
    return CapacityLimit(found, summary.model_copy(update=update), suspects)


def _find_load_rps(current: Evidence, summary: Summary) -> float:
    scenario = current.experiment.system
    if scenario.has_task_changes and current.runs and has_constant_load(scenario):
        # Faults slow users down, so the runs without them give the rate.
        return compute_load_rps(current.scenario, current.records)
    return summary.load_rps or 0.0


def _find_current_problem(
    runner: Runner, current: Evidence, at_max_load: RootCause | None
) -> RootCause | None:
    """Return what users suffer from now. That need not be the resource that sets the max load."""
    if current.for_users.point_status != "fail":
        return None
    if at_max_load and at_max_load.affects_users:
        return at_max_load
    return find_cause_of_failure(runner, current)


def _list_suspects(
    at_current_load: RootCause | None, at_max_load: RootCause | None
) -> list[BottleneckCandidate]:
    """Return the resources that a recommendation should relieve."""
    suspects = [cause.bottleneck for cause in (at_current_load, at_max_load) if cause]
    # More client connections help only users who wait for them while the swarm has room.
    is_swarm_the_limit = at_max_load and not at_max_load.bottleneck.is_on_load_generator
    if at_current_load and not is_swarm_the_limit:
        return suspects
    return [suspect for suspect in suspects if not suspect.is_on_load_generator]


def _explain_overload(found: MaxLoad) -> Message | None:
    current = found.evidence[1.0]
    if current.point_status == "fail":
        return explain_failure(current)
    if found.exhausted and found.sustained < 1:
        return message("overload.after_minutes")
    return None


def _iter_guessed_limits(found: MaxLoad, cause: RootCause | None) -> Iterator[Message]:
    """Yield a note if the max load ends at a rate that the provider does not publish."""
    relieved = cause.bottleneck.relief if cause else {}
    for path, guess in name_guessed_rates(found.evidence[1.0].experiment.system).items():
        if path in relieved:
            yield message("summary.guessed_limit", claim=guess.claim, option=guess.option)


def _list_notes(found: MaxLoad) -> list[Message]:
    notes = list(list_capacity_caveats(found.evidence[1.0].experiment.system, found))
    if found.factor.value and found.bracket.end_reason == "wide":
        notes.append(message("summary.low_precision"))
    checks = found.highest_pass.checks if found.highest_pass else ()
    return notes + [x.reason for x in checks if x.kind == "latency" and x.reason and not x.value]


def _describe_capacity(
    runner: Runner, found: MaxLoad, cause: RootCause | None, load_rps: float
) -> Capacity:
    current = found.evidence[1.0]
    _, first_miss = find_first_miss(found)
    passed, failed = found.bracket.passing_bound, found.bracket.failing_bound
    saturated = found.find_saturation()
    return Capacity(
        factor=found.factor,
        rps=found.compute_rps(load_rps),
        passed_rps=passed and found.measure_rps(passed, load_rps),
        failed_rps=failed and found.measure_rps(failed, load_rps),
        failed_check=first_miss,
        saturated_rps=saturated and found.measure_rps(saturated, load_rps),
        is_confirmed=found.is_confirmed,
        low_end_reason=found.low_end_reason,
        limit=explain_limit(found),
        limit_place=first_miss.place if first_miss else None,
        limits=rank_limits(runner, found),
        unmet_at_peak=tuple(check.metric for check in current.missed),
        **_describe_bottleneck(current, cause),
    )


def _describe_bottleneck(current: Evidence, cause: RootCause | None) -> dict[str, Any]:
    """Return the fields of a `Capacity` on its bottleneck, as the current load shows it."""
    if cause is None:
        return {}
    trial = get_trial(current)
    bottleneck = cause.bottleneck
    utilization = None
    if trial:
        same = bottleneck.find_candidate_for_same_resource(trial.bottleneck_candidates)
        bottleneck = same or bottleneck
        if same and not (same.is_detected_by_errors or same.wastes_cpu):
            utilization = trial.estimate_offered_utilization(same)
    return {
        "cause": cause._replace(bottleneck=bottleneck).to_cause(),
        "imbalance": cause.imbalance,
        "bottlenecks": tuple(part.to_part() for part in bottleneck.list_limits()),
        "utilization": utilization,
    }


def _classify_load_status(found: MaxLoad, bottlenecks: Bottlenecks | None) -> LoadStatus:
    factor = found.factor.value
    if factor is None:
        return "failing" if found.evidence[1.0].point_status == "fail" else "ok"
    if factor < 1:
        has_other_cause = bottlenecks is not None and bottlenecks.at_max_load is None
        return "overloaded" if factor and not has_other_cause else "failing"
    has_room = factor >= 1 / TARGET_UTILIZATION and not found.evidence[1.0].is_saturated
    return "ok" if has_room else "near_capacity"
