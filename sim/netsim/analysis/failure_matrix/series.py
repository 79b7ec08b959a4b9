"""One case of the failure matrix: its prediction, its evidence so far, and the row they give."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import cache, cached_property, partial
from typing import Literal

from netsim.analysis.experiment.cases import (
    Case,
    explain_unsupported,
    list_cases,
    list_drains,
    list_external_outages,
    list_spine_failures,
    list_zone_failures,
)
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import (
    Event,
    Experiment,
    override_duration,
    select_held_peaks,
)
from netsim.analysis.experiment.judging import judge_as
from netsim.analysis.experiment.maintenance import estimate_replacement_s
from netsim.analysis.experiment.observation import (
    RECOVERY_CONFIRMATION_PERIOD_S,
    CaseRun,
    estimate_setup_events,
)
from netsim.analysis.experiment.rates import count_requests
from netsim.analysis.experiment.replay import describe_case, list_overrides
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.zero_failure import count_zero_failure_runs
from netsim.analysis.failure_matrix.classes import NEARLY_FULL
from netsim.analysis.failure_matrix.rows import build_failure_matrix_row, build_screened_row
from netsim.analysis.failure_matrix.screening import Prediction, Screener
from netsim.core.criteria import MAX_BASELINE_ERROR_RATE
from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.demand import compute_demand
from netsim.network.limits.alignment import list_hot_spots
from netsim.results.impact.outcome import Circumstances, is_missed
from netsim.results.metrics.phases import find_typical_run
from netsim.results.schema.failure_matrix import FailureImpact, Imbalance, TypicalRun
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.load_factor import list_request_workloads
from netsim.scenario.open_load import list_awaited_endpoints

#: The impact of an event cannot be measured if, with all nodes up, these default checks fail.
BASELINE_CHECKS = ("backlog", "sessions", "capacity")
#: With fewer requests per second in all runs together, an outage of seconds can go unnoticed.
MIN_TESTING_RPS = 0.5
#: Chance alone can change a smaller count by a third.
MIN_COUNTED_FAILURES = 30
#: The time of the event in the command for a case that has no plain run.
PLANNED_EVENT_AT_S = 5


@dataclass(eq=False)
class CaseSeries:
    """A case at the peak of the load at which it is worst.

    Attributes:
        case: The case.
        peak: The experiment to which it is added.
        calm: The evidence with no event.
        screener: The screener of that peak.
        prediction: What that expects.
        peak_overrides: Returns the `--set` options that hold the load at that peak.
        occurrences: The nodes, zones or services in its class; see `count_occurrences`.
        work: The cost of one run, in events. At first it is an estimate.
        estimate: The run of a sample of the event.
        during: The plain runs of the event.
        after: The runs of the state that it leaves.
        hot_spot: For an update without those: runs that start with the hot spot that it leaves.
        required_runs: With fewer, the row cannot be `unaffected`.
    """

    case: Case
    peak: Experiment
    calm: Evidence
    screener: Screener
    prediction: Prediction
    peak_overrides: Callable[[], dict[str, str]]
    occurrences: float = 1.0
    work: float = 0.0
    estimate: Evidence | None = None
    during: Evidence | None = None
    after: Evidence | None = None
    hot_spot: Evidence | None = None
    required_runs: int = 1

    @property
    def runs(self) -> Sequence[CaseRun]:
        """The runs of the event so far."""
        return self.during.case_runs if self.during else ()

    @property
    def figure_runs(self) -> Sequence[CaseRun]:
        """The runs from which the figures are: the plain ones, or else that of the estimate."""
        return self.runs or (self.estimate.case_runs if self.estimate else ())

    @property
    def load_rps(self) -> float:
        """The requests per second of all workloads."""
        return max(1, count_requests(self.peak.pilot)) * PS_PER_S / self.peak.pilot.duration_ps

    @property
    def is_rough(self) -> bool:
        """Whether its estimate rests on the first batches only, or on few failures."""
        return any(
            run.scale.is_cut_off
            or 0 < sum(x.counted for x in run.impact.harms.values()) < MIN_COUNTED_FAILURES
            for run in self.figure_runs
        )

    @property
    def is_nearly_full(self) -> bool:
        """Whether the event may leave too little capacity, which no estimate can show."""
        utilization = self.prediction.screening.utilization
        before = self.screener.peak_before
        if not self.case.loses_hardware:
            return utilization >= 1 and not self.runs
        # Screening assumes even balancing, and the runs without an event show how uneven it is.
        measured = self.calm.metrics.bottleneck.utilization.value if self.calm.metrics else None
        is_skewed = not self.runs and (measured or 0) * utilization > before > 0
        return utilization >= NEARLY_FULL or is_skewed

    @cached_property
    def row(self) -> FailureImpact:
        """The row from all evidence so far."""
        return self.build_row(self.checks)

    def build_row(self, checks_after: Sequence[ThresholdResult]) -> FailureImpact:
        """Return the row, given these checks of the state after the event."""
        runs = self.figure_runs
        known = self._describe_circumstances(checks_after)
        update: dict[str, object] = {
            "screening": self.prediction.screening,
            "imbalance": self.imbalance,
        }
        if not runs:
            return build_screened_row(self.case, self.prediction, known).model_copy(update=update)
        names = list_request_workloads(self.screener.model.scenario)
        update["workloads_left_out"] = tuple(x for x in names if x not in runs[0].scenario.load)
        return build_failure_matrix_row(self.case, runs, known).model_copy(update=update)

    def _describe_circumstances(self, checks: Sequence[ThresholdResult]) -> Circumstances:
        scenario = self.screener.model.scenario
        imbalance = self.imbalance
        return Circumstances(
            kind=self.case.description.kind,
            target=self.case.description.target,
            method="simulated" if self.runs else "estimated" if self.figure_runs else "screened",
            checks_after=checks,
            awaited={
                x
                for name in scenario.load
                if checks
                for x in list_awaited_endpoints(scenario, name)
            },
            is_outage=self._is_outage(),
            overload=self.prediction.overload,
            is_nearly_full=self.is_nearly_full
            or bool(imbalance and imbalance.utilization_after >= 1),
            coverage=self._find_coverage(),
            has_hot_spot=bool(self.hot_spot and not self.after),
            may_be_lucky=len(self.runs) < self.required_runs,
        )

    def _is_outage(self) -> bool:
        """Return whether something that requests need is gone, however few of them showed it."""
        runs = self.figure_runs
        down = self.prediction.screening.services_down
        if set(self.case.nodes).issuperset(self.screener.model.nodes):
            return True  # Clients inside the swarm are gone too, so no request is left to fail.
        if not (self.prediction.is_ongoing and runs):
            return self.prediction.is_ongoing
        lost = [run.impact for run in runs if run.impact.outcome.state == "not_recovered"]
        # Requests that keep succeeding without the service have a fallback.
        rps = min((self.screener.traffic.rps.get(name, math.inf) for name in down), default=0.0)
        is_failing = any(x.final_error_rate for each in lost for x in each.select("workload"))
        return bool(lost) and (is_failing or rps / runs[0].scale.load < MIN_TESTING_RPS)

    def _find_coverage(self) -> Literal["all", "some", "none"]:
        row = self.case.description
        screener = self.screener
        names = [row.target] if row.kind in ("update", "external") else row.services
        if row.kind == "update" and row.target in screener.unreached:
            return "none"
        rates = [screener.traffic.rps[x] for x in names if x in screener.traffic.rps]
        if self.case.nodes or not rates:  # Any request can pass through a node.
            rates.append(self.load_rps)
        min_rps = 0 if screener.model.scenario.sessions else MIN_TESTING_RPS / (len(self.runs) or 1)
        if max(rates) < min_rps:
            return "none"
        return "all" if min(rates) >= min_rps and screener.unreached.isdisjoint(names) else "some"

    @property
    def imbalance(self) -> Imbalance | None:
        """The placement that a drain leaves, in a typical run if there is one."""
        if self.case.drained and self.runs and (services := self._typical.record.final_services):
            return self.screener.measure_imbalance({k: v.nodes for k, v in services.items()})
        return self.prediction.imbalance

    @property
    def _typical(self) -> CaseRun:
        return self.runs[find_typical_run([each.impact for each in self.runs])]

    @property
    def checks(self) -> list[ThresholdResult]:
        """The checks after the event, except those that are not met even with no event."""
        unmet = {
            x.text for x in self.calm.checks if is_missed(x) or (x.value is None and not x.implicit)
        }
        after = self.after or self.hot_spot
        checks = [each for each in after.checks if each.text not in unmet] if after else []
        # A derived state can show a miss, but does not rule out other harm from the update.
        return checks if self.after or any(map(is_missed, checks)) else []

    @property
    def leaves_hot_spot(self) -> bool:
        """Whether the case is an update that aligns round robins which had drifted apart."""
        model = self.screener.model
        case = self.case.description
        if case.kind != "update" or model.scenario.start == "cold":
            return False
        # If a node's round robin goes around during the update, it ends at a random position.
        return any(
            spot.service == case.target
            and spot.may_fade
            and spot.connects_per_s / spot.nodes * self.prediction.duration_s
            < len(spot.flow.stops[-1])
            for spot in list_hot_spots(model)
        )

    def add(self, evidence: Evidence) -> None:
        """Take an estimate, further runs of the event, or those of the state that it leaves."""
        model = self.screener.model
        event = evidence.experiment.event
        if not isinstance(event, Event):
            self.hot_spot = evidence
        elif event.after:
            self.after = evidence
        elif event.sample:
            self.estimate = evidence
        else:
            self.during = evidence
            self.work = evidence.records[-1].events + estimate_setup_events(model)
            if evidence.runs == 1:
                self.required_runs = count_zero_failure_runs(model, self.case)
        vars(self).pop("row", None)

    def describe_typical_run(self) -> TypicalRun:
        """Return how to repeat the case as a plain run, or how to simulate it if it has none."""
        if not self.during:
            return self._plan_run()
        return TypicalRun(
            run=self._typical.record.replication + 1,
            set=list_overrides(self.during.experiment, self._typical),
            failed_requests=self._typical.impact.failed_requests,
        )

    def _plan_run(self) -> TypicalRun:
        """Return a plain run of the case, with twice the time that it should take."""
        case = self.case
        model = self.screener.model
        time_s = 2 * math.ceil(self.prediction.duration_s)
        if case.drained:
            specs = (model.scenario.services[name] for name in case.description.services)
            step_s = 2 * math.ceil(max(map(estimate_replacement_s, specs)))
            steps = [
                (((step_s + 1) * index + after_s) * PS_PER_S, verb, node)
                for index, node in enumerate(case.drained)
                for after_s, verb in ((0, "drain"), (step_s, "activate"))
            ]
            case, time_s = replace(case, steps=tuple(steps)), (step_s + 1) * len(case.drained)
        values = describe_case(self.peak.system, case, PLANNED_EVENT_AT_S * PS_PER_S)
        values |= override_duration(PLANNED_EVENT_AT_S + time_s + RECOVERY_CONFIRMATION_PERIOD_S)
        index = next(case.iter_run_indexes(model, self.peak.pilot.seed))
        return TypicalRun(run=index + 1, set=self.peak_overrides() | values)


Rows = Sequence[tuple[FailureImpact, CaseSeries]]


def screen_cases(
    runner: Runner, base: Experiment, original: Evidence
) -> list[CaseSeries] | Message:
    """Return all cases of a scenario with their predictions, or why none can be simulated."""
    if reason := explain_unsupported(replace(base, event="none").loaded):
        return reason
    if not original.runs:
        return message("matrix.already_failing")
    worst: dict[tuple[str, bool], CaseSeries] = {}
    for peak in select_held_peaks(runner.list_peaks(base, original)):
        calm = judge_as(peak, original) if peak.length and base.is_steady else runner.decide(peak)
        errors = (each.error_rate.value or 0 for each in calm.workloads.values())
        is_overloaded = any(x.status == "fail" and x.kind in BASELINE_CHECKS for x in calm.checks)
        if not calm.metrics or is_overloaded or max(errors, default=0) > MAX_BASELINE_ERROR_RATE:
            return message("matrix.already_failing")
        model = calm.metrics.model
        screener = Screener(model, compute_demand(model))
        overrides = cache(partial(list_overrides, peak))
        cases = list_cases(model, peak.pilot) + list_zone_failures(model) + list_drains(model)
        cases += list_external_outages(model) + list_spine_failures(model)
        for case, prediction in screener.predict_all(cases, runner.effort.screened_tasks).items():
            known = worst.get(key := (case.description.kind + case.subject, case.has_leader))
            if not known or prediction.rank < known.prediction.rank:
                worst[key] = CaseSeries(case, peak, calm, screener, prediction, overrides)
    return list(worst.values())
