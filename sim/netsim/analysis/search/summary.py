"""Builds the summary of `netsim run` step by step, so that each finished step can be kept."""

from __future__ import annotations

import operator
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice
from typing import Any

from netsim.analysis.advice.bottlenecks.base import TARGET_UTILIZATION, BottleneckCandidate
from netsim.analysis.advice.catalog import explain_lack_of_remedy
from netsim.analysis.advice.explain import explain_failure, list_failing_workloads
from netsim.analysis.advice.placement_range import add_placement_range
from netsim.analysis.advice.slowdowns import explain_slowdowns
from netsim.analysis.advice.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence, find_worst
from netsim.analysis.experiment.experiment import SATURATION_THRESHOLD
from netsim.analysis.experiment.judging import judge_as
from netsim.analysis.experiment.ramp import find_crossing
from netsim.analysis.experiment.rates import (
    compute_load_rps,
    has_only_users_without_think_time,
    measure_rps,
)
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.failure_matrix.build import FailureMatrix
from netsim.analysis.search.assumed_clients import search_with_renewed_connections
from netsim.analysis.search.assumption_ranges import (
    describe_guess,
    estimate_capacity_range,
    list_assumed_inputs,
)
from netsim.analysis.search.capacity import LoadSearch, MaxLoad, list_capacity_caveats
from netsim.analysis.search.harm import (
    JOB_OR_SESSION_METRIC_BY_CAUSE,
    OVERLOAD_CAUSES,
    find_harmful_faults_and_operations,
    find_remedy,
)
from netsim.analysis.search.limits import rank_limits
from netsim.analysis.search.matrix_fixes import simulate_and_fix
from netsim.analysis.search.recommendations import Advisor, CapacityLimit
from netsim.analysis.search.retry_storm import find_retry_storm
from netsim.analysis.search.root_cause import (
    RootCause,
    explain_limit,
    find_cause_of_failure,
    find_first_miss,
    find_root_cause,
)
from netsim.core.cause import Cause
from netsim.core.criteria import BUSY_UTILIZATION
from netsim.core.messages import message
from netsim.results.cost import compute_monthly_cost
from netsim.results.impact.outcome import is_missed
from netsim.results.metrics.causes import measure_causes
from netsim.results.metrics.health_checks import (
    explain_health_check_timeouts,
    list_unhealthy_services,
)
from netsim.results.records.accounts import Place
from netsim.results.schema.summary import (
    Capacity,
    CurvePoint,
    LoadStatus,
    OpenProblem,
    Recommendation,
    Summary,
)
from netsim.scenario.load_factor import list_counted_workloads, list_request_workloads
from netsim.scenario.peaks import get_peak_rates, has_constant_load
from netsim.scenario.schema.root import Scenario

#: The load curve gets a point near each of these fractions of the max load. Queues are short there,
#: so this fraction of the usual requests is enough.
CURVE_LOAD_FRACTIONS = (0.5, 0.8, 0.25)
CURVE_REQUEST_FRACTION = 1 / 3
#: A step of a ramp that is closer than this to another point would only add noise.
MIN_CURVE_GAP = 0.12


def summarize_verdict(verdict: Sequence[Evidence]) -> Summary:
    """Return what the evidence of `Runner.iter_verdict` shows, without simulating."""
    original = verdict[0]
    trial = get_trial(verdict[0])
    assert trial is not None
    scenario = original.experiment.system
    records = original.records
    unhealthy = ((name, scenario.services[name]) for name in list_unhealthy_services(records))
    summary = Summary(
        is_load_assumed=scenario.is_load_assumed,
        slowdowns=explain_slowdowns(trial) if records[0].connections else (),
        causes=tuple(measure_causes(records)),
        assumptions=tuple(list_assumed_inputs(scenario, {})),
        guesses=tuple(map(describe_guess, scenario.guesses)),
        monthly_cost=compute_monthly_cost(trial.model),
        not_modeled=scenario.not_modeled,
        hostnames={
            k: x.hostname for k, x in trial.model.nodes.items() if x.hostname and x.hostname != k
        },
        **_describe_load(scenario, verdict),
    )
    summary = _add_causes(
        summary, (explain_health_check_timeouts(*x) for x in unhealthy if x[1].healthcheck)
    )
    update: dict[str, object] = {}
    if summary.workload is None:
        update = {"load_status": "idle"}
    elif has_only_users_without_think_time(scenario):
        busiest = trial.busiest_resource
        note = message(
            "summary.no_think_time",
            workload=summary.workload,
            resource=busiest.description
            if busiest and busiest.utilization >= BUSY_UTILIZATION
            else None,
            is_delayed=any(x.code == "slowdown.syn_retransmitted" for x in summary.slowdowns),
        )
        update = {"load_status": "ok", "notes": (note,)}
    elif not (scenario.has_task_changes or list_unhealthy_services(records)):
        calm = replace(original.experiment, event="none")
        worst = find_worst([judge_as(replace(calm, scope="load"), original), *verdict[1:]])
        is_failing = any(each.text != SATURATION_THRESHOLD for each in worst.missed)
        failing = (
            {"load_status": "failing", "overload_reason": explain_failure(worst)}
            if is_failing
            else {}
        )
        update = {"load_status": "ok", **failing}
    for peak in () if has_constant_load(scenario) else verdict[1:2]:
        if metrics := peak.workloads.get(summary.workload or ""):
            update["peak_latency_s"] = {name: x.value for name, x in metrics.latency_s.items()}
    return summary.model_copy(update=update)


@dataclass
class Summarizer:
    """The steps that follow a verdict. Each adds to `summary`, which is valid at any time."""

    runner: Runner
    verdict: Sequence[Evidence]
    summary: Summary
    _limits: list[CapacityLimit] = field(default_factory=list)
    _cures: Sequence[Recommendation] = ()

    def add_max_load(self) -> None:
        """Add the max load and its bottleneck, without any workloads that fail at every load."""
        original = self.verdict[0]
        effort = self.runner.effort
        base = original.experiment
        summary = self.summary
        while summary.workload and not has_only_users_without_think_time(base.system):
            peaks = self.runner.list_peaks(base, original)
            if not all(each.length for each in peaks):
                break
            search = LoadSearch(
                self.runner, peaks, effort.load, effort.tolerance, effort.allows_low_precision
            )
            self._limits.append(limit := self._explain(search.run(self.verdict), summary))
            first = self._limits[0].summary
            self.summary = summary = limit.summary
            self._update(load_status=first.load_status, overload_reason=first.overload_reason)
            if not (failing := _list_workloads_that_hide_capacity(limit)):
                break
            base = replace(base, left_out=(*base.left_out, *failing))
            others = _describe_load(replace(base, event="none").loaded, self.verdict)
            summary = summary.model_copy(update={**others, "failing_workloads": base.left_out})

    def add_recommendations(self) -> None:
        """Add changes for the verdict, for harmful events and for more headroom, and the curve."""
        effort = self.runner.effort
        is_spent = self.runner.allow(self._budget)
        first = self._limits[0] if self._limits else None
        if (first and first.is_exceeded) or any(
            is_missed(x) for each in self.verdict for x in each.checks
        ):
            self._cure(first)
        remedies = self._find_remedies()
        self.summary = _add_causes(self.summary, remedies)
        self._add_fixes(filter(None, remedies.values()))
        for limit in (x for x in self._limits if not (x is first and x.is_exceeded)):
            if limit.summary.load_status != "ok" or effort.level == "full":
                self._raise_max_load(limit)
        for found, summary, _ in self._limits[-1:]:
            self._fill_curve(found, is_spent)
            self._update(curve=_draw_curve(found, summary.workload))

    def add_failure_matrix(self, meanwhile: Callable[[], None] = lambda: None) -> None:
        """Add the failure matrix and fixes for its worst rows, at the same time as other steps.

        An interruption keeps its rows.
        """
        runner = self.runner.fork()
        left_out = self.summary.failing_workloads
        base = replace(self.verdict[0].experiment, left_out=left_out)
        fixes = list[Recommendation | OpenProblem]()
        matrix = FailureMatrix(runner, base, self.verdict[0])

        def advise() -> None:
            meanwhile()
            self._make_room_for_lost_zone(matrix)

        def simulate() -> None:
            fixes.extend(simulate_and_fix(matrix))

        # The longest chain of runs goes first: the cure of the verdict, or else that of a failure.
        has_passed = all(each.status == "pass" for each in self.verdict)
        try:
            self.runner.executor.map(operator.call, [advise, simulate], prefers_last=has_passed)
        finally:
            self.runner.join(runner)
            if is_valid := left_out == self.summary.failing_workloads:
                self.summary = matrix.add_to(self.summary)
                self._add_fixes(fixes)
        if not is_valid:  # The search has found workloads that fail at any load.
            self.add_failure_matrix()

    def _cure(self, limit: CapacityLimit | None) -> None:
        # An overload often has two cures, such as more replicas or more processes.
        has_choice = bool(limit and limit.is_exceeded and not limit.found.is_low_precision)
        count = self.runner.effort.max_recommendations + has_choice
        self._add_fixes(islice(self._advisor.iter_verdict_fixes(limit), count))
        self._cures = self.summary.recommendations
        if not self._cures:
            reasons = (explain_lack_of_remedy(x.code, x.where) for x in self.summary.causes[:1])
            self._add_fixes(
                [OpenProblem(reason=next(reasons, None) or message("no_change.none_helped"))]
            )

    def _add_fixes(self, fixes: Iterable[Recommendation | OpenProblem]) -> None:
        """Add each new one in its place: for the verdict, for a failure, or for headroom."""
        for fix in fixes:
            known = self.summary.recommendations
            if isinstance(fix, OpenProblem):
                self._update(open_problems=(*self.summary.open_problems, fix))
            elif not any(fix.set.items() <= other.set.items() for other in known):
                headroom = [x for x in known if x.goal == "capacity" and x not in self._cures]
                at = len(known) - len(headroom) * (fix.goal in ("fault", "failure_matrix"))
                self._update(recommendations=(*known[:at], fix, *known[at:]))

    def _make_room_for_lost_zone(self, matrix: FailureMatrix) -> None:
        # A swarm that is spread over racks or zones is meant to have room without one of them.
        growth = [
            x.prediction.screening.utilization / x.screener.peak_before
            for x in matrix.series
            if x.case.description.kind == "zone" and "utilization" in x.prediction.screening.doubts
        ]
        is_tried = self.summary.load_status != "ok" or self.runner.effort.level == "full"
        for limit in self._limits[-1:] if growth and not is_tried else ():
            length = limit.found.limiting_peak.length
            is_slow = length and length.is_very_expensive(limit.found.sustained)
            has_room = (limit.found.factor.low or 0) >= max(growth)
            if not (has_room or is_slow or self.summary.recommendations):
                self._raise_max_load(limit)

    @property
    def _budget(self) -> float:
        effort = self.runner.effort
        events = sum(x.events for x in self.verdict[0].records)
        return min(
            max(effort.min_advice_events, effort.advice_ratio * events), effort.max_advice_events
        )

    @property
    def _advisor(self) -> Advisor:
        return Advisor(self.runner, self.verdict, self.summary.workload, self._budget)

    def _raise_max_load(self, limit: CapacityLimit) -> None:
        fixes = self._advisor.iter_headroom_fixes(limit)
        self._add_fixes(islice(fixes, self.runner.effort.max_recommendations))
        if limit.events > self.runner.effort.max_advised_search_events:
            self._add_fixes([OpenProblem(reason=message("no_change.too_large"))])

    def _update(self, **values: object) -> None:
        self.summary = self.summary.model_copy(update=values)

    def _explain(self, found: MaxLoad, summary: Summary) -> CapacityLimit:
        """Find the bottleneck of a max load, and how much it depends on assumed inputs."""
        runner = self.runner
        current = found.evidence[1.0]
        scenario = current.experiment.system
        load_rps = summary.load_rps or 0.0
        if scenario.has_task_changes and current.runs and has_constant_load(scenario):
            load_rps = compute_load_rps(
                current.scenario, current.records
            )  # Faults slow users down.
        # The first must read `found` before the second adds a load to it.
        searches: list[Callable[[], Any]] = [
            lambda: search_with_renewed_connections(runner, found, load_rps),
            lambda: find_root_cause(runner, found),
        ]
        (renewed, limit) = runner.executor.map(operator.call, searches)
        now = None
        # Users can suffer from something other than the resource that determines the max load.
        if current.for_users.point_status == "fail":
            now = limit if limit and limit.affects_users else find_cause_of_failure(runner, current)
        notes = [*list_capacity_caveats(scenario, found)]
        notes += [message("summary.coarse_search")] * bool(
            found.is_low_precision and found.factor.value
        )
        reason = (
            message("overload.after_minutes") if found.exhausted and found.sustained < 1 else None
        )
        if renewed:
            rps = renewed.rps.value or renewed.rps.low
            age_s = renewed.max_age_s
            notes.insert(
                0,
                message(
                    "summary.assumed_client",
                    callers=renewed.callers,
                    age_s=age_s,
                    has_random_entry=renewed.has_random_entry,
                    rps=rps,
                ),
            )
        range_rps, effects = estimate_capacity_range(runner, found, load_rps)
        update = {
            "load_rps": load_rps,
            "load_status": _classify_load_status(found, limit),
            "overload_reason": explain_failure(current)
            if current.point_status == "fail"
            else reason,
            "capacity": _describe_capacity(runner, found, limit, load_rps).model_copy(
                update={"renewed": renewed}
            ),
            "curve": _draw_curve(found, summary.workload),
            "notes": tuple(notes),
            "range_per_s": range_rps,
            "assumptions": tuple(list_assumed_inputs(scenario, effects)),
        }
        summary = _add_causes(summary, [now.bottleneck.to_cause()] if now else [])
        suspects = [each.bottleneck for each in (now, limit) if each]
        # More client connections help only users who wait for them while the swarm has room.
        if not now or (limit and not limit.bottleneck.is_on_load_generator):
            suspects = [each for each in suspects if not each.is_on_load_generator]
        return CapacityLimit(found, summary.model_copy(update=update), suspects)

    def _find_remedies(self) -> dict[Cause, Recommendation | None]:
        runner = self.runner
        original = self.verdict[0]
        workload = self.summary.workload
        storm = find_retry_storm(runner, original, workload)
        remedies: dict[Cause, Recommendation | None] = dict([storm] if storm else [])
        for cause, index in find_harmful_faults_and_operations(original).items():
            if storm and cause.code in OVERLOAD_CAUSES:
                continue
            is_cured = any(x.failover_index in (index, None) for x in self._cures)
            is_cured &= cause.code not in JOB_OR_SESSION_METRIC_BY_CAUSE
            remedies[cause] = (
                None
                if is_cured
                else find_remedy(runner, original, cause, index, self._budget, workload)
            )
        return remedies

    def _fill_curve(self, found: MaxLoad, is_spent: Callable[[], bool]) -> None:
        """Add evidence in the gaps of the curve. Loads below all others get what budget is left."""
        peak = found.limiting_peak
        lowest = min(found.evidence)
        if find_crossing(found.steps):
            return
        if not peak.length or (peak.length.is_expensive() and self.runner.effort.level != "full"):
            return
        length = replace(peak.length, duration_ps=CURVE_REQUEST_FRACTION * peak.length.duration_ps)
        for factor in ((found.factor.value or 0) * each for each in CURVE_LOAD_FRACTIONS):
            # A calculated limit can lie far beyond any load that can be simulated in time.
            is_wanted = lowest * is_spent() < factor <= length.max_load_factor
            if is_wanted and not any(0.8 < tried / factor < 1.25 for tried in found.evidence):
                found.evidence[factor] = self.runner.decide(
                    replace(peak, length=length).at_load(factor)
                )


def _describe_load(scenario: Scenario, verdict: Sequence[Evidence]) -> dict[str, Any]:
    workload = _choose_main_workload(scenario, verdict)
    records = verdict[0].records
    return {
        "workload": workload,
        "load_rps": compute_load_rps(scenario, records) if workload else None,
        "load_workloads": tuple(list_counted_workloads(scenario)),
    }


def _add_causes(summary: Summary, others: Iterable[Cause]) -> Summary:
    causes = {(each.code, each.where): each for each in summary.causes}
    for each in others:
        causes.setdefault((each.code, each.where), each.model_copy(update={"share": None}))
    return summary.model_copy(update={"causes": tuple(causes.values())})


def _list_workloads_that_hide_capacity(limit: CapacityLimit) -> list[str]:
    """Return the workloads that fail at any load, if the others have a max load to find."""
    evidence = limit.found.evidence
    failing = list_failing_workloads(evidence[min(evidence)]) * (limit.found.factor.value == 0)
    # The capacity for internal traffic alone would be mistaken for that for the users.
    return failing if set(limit.summary.load_workloads) - set(failing) else []


def _describe_capacity(
    runner: Runner, found: MaxLoad, limit: RootCause | None, load_rps: float
) -> Capacity:
    trial = get_trial(found.evidence[1.0])
    cause = None
    utilization = None
    parts: Sequence[BottleneckCandidate] = ()
    if limit:
        now = limit.bottleneck.find_candidate_for_same_resource(
            trial.bottleneck_candidates if trial else ()
        )
        cause = (now or limit.bottleneck).to_cause()
        parts = (now or limit.bottleneck).list_limits()
        if trial and now and not now.is_detected_by_errors:
            utilization = trial.estimate_offered_utilization(now)
    _, check = find_first_miss(found)
    capacity = Capacity(
        factor=found.factor,
        rps=found.compute_rps(load_rps),
        cause=cause,
        utilization=utilization,
        bottlenecks=tuple(each.to_part() for each in parts),
        limit=explain_limit(found),
        limit_place=check.place if check else None,
        limits=rank_limits(runner, found),
        unmet_at_peak=tuple(each.metric for each in found.evidence[1.0].missed),
    )
    return add_placement_range(capacity, trial.model) if trial else capacity


def _draw_curve(found: MaxLoad, workload: str | None) -> tuple[CurvePoint, ...]:
    """Return the plain experiments, and the steps of the ramp in the gaps below the max load."""
    points = list(_iter_curve(found, workload))
    for factor, _, workloads, _ in found.steps if points else ():
        is_gap = all(abs(factor / each.factor - 1) > MIN_CURVE_GAP for each in points)
        if is_gap and factor < found.sustained and (step := workloads.get(workload or "")):
            points.append(
                CurvePoint(
                    factor=factor,
                    load_rps=factor * points[0].load_rps / points[0].factor,
                    offered_per_s=step.offered_per_s,
                    throughput_per_s=step.throughput_per_s,
                    p50_s=step.latency_s.get("p50"),
                    p95_s=step.latency_s.get("p95"),
                    p99_s=step.latency_s.get("p99"),
                    error_rate=step.error_rate,
                )
            )
    return tuple(sorted(points, key=lambda each: each.factor))


def _iter_curve(found: MaxLoad, workload: str | None) -> Iterator[CurvePoint]:
    for factor, evidence in sorted(found.evidence.items()):
        if metrics := evidence.workloads.get(workload or ""):
            yield CurvePoint(
                factor=factor,
                load_rps=compute_load_rps(evidence.scenario, evidence.records),
                offered_per_s=metrics.offered_per_s.value,
                throughput_per_s=metrics.throughput_per_s.value,
                p50_s=metrics.latency_s["p50"].value,
                p95_s=metrics.latency_s["p95"].value,
                p99_s=metrics.latency_s["p99"].value,
                error_rate=metrics.error_rate.value,
            )


def _choose_main_workload(scenario: Scenario, verdict: Sequence[Evidence]) -> str | None:
    """Choose the workload that the result's summary reports on.

    This is the one whose check decides the verdict, or comes closest to it. If no check names one,
    it is the workload with the most requests. Return None if no workload sent any requests.
    """
    record = verdict[0].records[0]
    rates = {name: measure_rps(record, name) for name in list_request_workloads(scenario)}
    rates |= get_peak_rates(scenario) if not any(rates.values()) else {}
    checks = (x for each in verdict for x in each.checks if x.status != "pass" or not x.implicit)
    named = [
        name
        for check in sorted(checks, key=lambda each: each.severity, reverse=True)
        for name in rates
        if check.place == Place("workload", name)
    ]
    if named:
        return named[0]
    return max(rates, key=rates.__getitem__) if any(rates.values()) else None


def _classify_load_status(search: MaxLoad, bottleneck: RootCause | None) -> LoadStatus:
    factor = search.factor.value
    if factor is None:
        return "failing" if search.evidence[1.0].point_status == "fail" else "ok"
    if factor < 1:
        return "overloaded" if factor and bottleneck is not None else "failing"
    return "ok" if factor >= 1 / TARGET_UTILIZATION else "near_capacity"
