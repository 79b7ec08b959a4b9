"""What the steps of the plan have found so far."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property

from netsim.analysis.answer.advice import Advice, add_advice, explain_first_row
from netsim.analysis.answer.defaults.table import DefaultUse, describe_uses, find_in_matrix
from netsim.analysis.experiment.evidence import Evidence, select_peaks
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.experiment.stopping import PROBE, StoppingRule
from netsim.analysis.failures.matrix import FailureMatrix
from netsim.analysis.failures.refinement import MatrixRefinement
from netsim.analysis.failures.selection import EventPattern
from netsim.analysis.failures.series import CaseSeries
from netsim.analysis.failures.thresholds import has_matrix_thresholds
from netsim.analysis.hardware.spare_nodes import size_node_groups
from netsim.analysis.recommend.load import CapacityLimit
from netsim.analysis.recommend.matrix_rows import RowProblem
from netsim.core.cause import Cause
from netsim.core.messages import Message
from netsim.core.missing_parts import contain_errors
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.sizing import Sizing
from netsim.results.schema.summary import StepName, Summary
from netsim.results.schema.thresholds import Status, ThresholdResult
from netsim.simulation.runner.work import RunSize


@dataclass
class Answer:
    """The evidence and the summary of one scenario. They are valid at any time.

    Attributes:
        runner: Decides the experiments.
        base: The experiment on the scenario itself.
        run_size: The size of one of its runs. It is an estimate until the verdict is known.
        rule: The stopping rule of those runs.
        wants_all_figures: Whether every row of the failure matrix must run at the full load.
        events: If given, only these events get a row.
        on_row: See `FailureMatrix`.
        on_max_load: Called whenever the max load has changed.
        list_quoted_rows: Returns the rows of the matrix whose figures a later step will quote.
        verdict: The evidence of `Runner.iter_verdict`.
        summary: The conclusions so far, without the failure matrix and the defaults.
        limits: The max load, and then that without the workloads which fail at any load.
        defaults: The defaults that decide the verdict or the max load.
        matrix: The failure matrix, once its cases have been screened.
        rows: The figures that improve it.
        rows_by_service: Its rows for the loss of a node, unless that is simulated.
        redundancy_checks: The thresholds on the redundancy that are decided.
        failure_guess: If a guess decides the thresholds on simulated failures, their status with
            its other value, and the reason that names it.
        advice: The result of each search for a recommendation.
        further_advice: Functions that each seek alternatives to one.
        searched_rows: The problems of rows that have had a search, with their runs at that time.
    """

    runner: Runner
    base: Experiment
    run_size: RunSize
    rule: StoppingRule = PROBE
    wants_all_figures: bool = False
    events: Sequence[EventPattern] = ()
    on_row: Callable[[FailureImpact, int, int], None] | None = None
    on_max_load: Callable[[], None] = lambda: None
    list_quoted_rows: Callable[[], Sequence[CaseSeries]] = list
    verdict: list[Evidence] = field(default_factory=list)
    summary: Summary = field(default_factory=Summary)
    limits: list[CapacityLimit] = field(default_factory=list)
    defaults: list[DefaultUse] = field(default_factory=list)
    matrix: FailureMatrix | None = None
    rows: MatrixRefinement | None = None
    rows_by_service: list[FailureImpact] = field(default_factory=list)
    redundancy_checks: list[ThresholdResult] = field(default_factory=list)
    failure_guess: tuple[Status, Message] | None = None
    advice: dict[Hashable, Advice] = field(default_factory=dict)
    further_advice: list[Callable[[], None]] = field(default_factory=list)
    searched_rows: dict[RowProblem, int] = field(default_factory=dict)
    _max_loads: int = 0

    @property
    def version(self) -> tuple[int, int]:
        """A value that changes whenever the max load or a row does."""
        return self._max_loads, self.matrix.version if self.matrix else -1

    @property
    def original(self) -> Evidence:
        """The evidence of the scenario's own runs."""
        return self.verdict[0]

    @cached_property
    def sizing(self) -> Sizing | None:
        """The nodes that each group needs, by calculation from the verdict."""
        metrics = self.original.metrics
        checks = [check for evidence in self.verdict for check in evidence.checks]
        return size_node_groups(metrics, checks) if metrics else None

    @property
    def simulates_nodes(self) -> bool:
        """Whether crashes and drains are simulated. On assumed nodes, only on request."""
        system = self.base.system
        if not system.are_nodes_assumed or self.wants_all_figures:
            return True
        return has_matrix_thresholds(system) or bool(system.availability.rates)

    def screen_matrix(self) -> FailureMatrix:
        """Return the failure matrix. The first call lists its cases and screens them."""
        if self.matrix is None:
            base = self.original.experiment
            if self.original.point_status == "fail":
                base = replace(base, waived=self.summary.failing_workloads)
            self.matrix = FailureMatrix(
                self.runner,
                base,
                self.original,
                only_updates=not self.simulates_nodes,
                events=self.events,
                held=select_peaks(self.verdict),
            )
            self.matrix.on_row = self.on_row or self.matrix.on_row
        return self.matrix

    def build_summary(self) -> Summary:
        """Return the summary with the rows of the failure matrix and the defaults so far."""
        summary = self.summary
        if self.matrix is not None:
            with contain_errors("step", "figures"):
                summary = self._add_advice(self.matrix.add_to(summary))
                summary = explain_first_row(summary)
        else:
            summary = self._add_advice(summary)
        with contain_errors("step", "other_values"):
            return self._add_defaults(summary)
        return summary

    def _add_defaults(self, summary: Summary) -> Summary:
        uses = list(self.defaults)
        metrics = self.original.metrics
        if summary.failure_matrix and metrics:
            has_thresholds = has_matrix_thresholds(self.base.system)
            rows = summary.failure_matrix
            uses += find_in_matrix(metrics.model, rows, has_thresholds=has_thresholds)
        assumptions = (*summary.assumptions, *describe_uses(uses))
        # These come last, because recommendations refer to the other rows by their position.
        rows = (*summary.failure_matrix, *self.rows_by_service)
        if self.failure_guess:  # A row fails no threshold that a guess decides.
            rows = tuple(row.model_copy(update={"fails_threshold": False}) for row in rows)
        return summary.model_copy(update={"assumptions": assumptions, "failure_matrix": rows})

    def update(self, **values: object) -> None:
        """Set fields of the summary."""
        self.summary = self.summary.model_copy(update=values)

    def skip(self, name: StepName) -> None:
        """Record that a step, or a part of it, did not fit the budget."""
        if name not in self.summary.skipped_steps:
            self.update(skipped_steps=(*self.summary.skipped_steps, name))

    def announce_max_load(self) -> None:
        """Record that the max load has changed."""
        self._max_loads += 1
        self.on_max_load()

    def advise(self, key: Hashable, advice: Advice) -> None:
        """Add the result of a search, or replace an earlier one with the same key."""
        self.advice[key] = advice
        self.summary = self._add_advice(self.summary)

    def _add_advice(self, summary: Summary) -> Summary:
        if not self.advice:
            return summary
        rows = self.matrix.list_rows() if self.matrix else ()
        positions = {series: index for index, (_, series) in enumerate(rows)}
        # A partial result has no rows, and so no advice on them.
        shown = (x for x in self.advice.values() if x.series is None or x.series in positions)
        return add_advice(summary, shown, positions)


def add_causes(summary: Summary, others: Iterable[Cause]) -> Summary:
    """Return a summary with further causes, which have no share of the failed requests."""
    causes = {(cause.code, cause.where): cause for cause in summary.causes}
    for cause in others:
        causes.setdefault((cause.code, cause.where), cause.model_copy(update={"share": None}))
    return summary.model_copy(update={"causes": tuple(causes.values())})
