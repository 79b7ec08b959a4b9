"""The one rule that decides how many runs an experiment gets.

Unless the user sets the runs, a precision or a baseline, a large scenario is simulated only until
its verdict is decided:

- A pass needs every threshold decided, and narrow intervals for the busiest workload. One run
  suffices only if it is large, has no events, and meets every check by a wide margin.
- A failure needs an interval that excludes the limit, or an exceeded calculated limit. A first run
  in which no request succeeds is enough, unless runs are very cheap.
- An inconclusive verdict gets longer runs or, in a small scenario, a few more.

Stopping at a narrow interval favors those that are narrow by chance, so a test checks their
coverage on an M/M/1 queue.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import NamedTuple

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.one_run import (
    is_certain_failure,
    is_typical,
    may_differ_in_other_runs,
    may_miss_percentile,
    serves_nothing,
)
from netsim.core.criteria import MIN_RUNS_FOR_T_INTERVAL
from netsim.core.errors import EngineError
from netsim.core.stats.intervals import CONFIDENCE_LEVEL, t_quantile
from netsim.core.stats.sequential import (
    INITIAL_REPLICATIONS,
    find_least_precise_metric,
    plan_next_replication_count,
)
from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.pooled_percentiles import count_runs_for_percentile
from netsim.results.schema.manifest import PrecisionReport
from netsim.results.schema.thresholds import Status, ThresholdResult
from netsim.scenario.schema.root import Scenario

# An experiment is first judged after this many runs, and then whenever their number has tripled.
MIN_RUNS_FOR_VERDICT = 4
# Before its last run, an experiment ends only on this much evidence. That keeps the overall level
# near 95% despite the repeated tests (Haybittle, British Journal of Radiology 44, 1971).
INTERIM_CONFIDENCE_LEVEL = 0.99
#: One run that is this far from the limits needs no repetition.
CLEAR_MARGIN = 0.25
#: The time to detect a failure is random, so its figures are averaged over this many runs.
RUNS_TO_AVERAGE = 3
#: An undecided verdict gets this multiple of the runs that it seems to need, as the value may move.
SPARE_RUNS_FACTOR = 2
#: The metrics of each workload to which a target precision applies.
REQUEST_PRECISION_METRICS = ("throughput_per_s", "latency_s.mean", "latency_s.p99")
BULK_PRECISION_METRICS = ("goodput_bps",)
DEFAULT_MAX_RUNS = 100
HARD_MAX_RUNS = 10_000


@dataclass(frozen=True, kw_only=True)
class Stopping:
    """A rule that adds runs until the results are precise enough.

    A field that is None defaults to the scenario's setting.

    Attributes:
        precision: The target half-width of the 95% confidence intervals of each workload's
            throughput, mean latency and p99 latency, as a fraction of the value.
        max_runs: The maximum number of runs.
        max_time_s: The wall-clock time after which the answer ends with what is known by then.
        allow_early_stop: Whether a scenario may get fewer, shorter or more runs to decide its
            thresholds. This never happens if the number of runs, a precision or a baseline is set.
        until_decided: Whether the number of runs is only a minimum. An inconclusive verdict then
            gets more or longer runs, as far as these are cheap, at any effort.
        at_any_size: Whether a small scenario gets fewer and shorter runs too, as a large one does.
        expected: The verdict that other results imply. If a scenario may get fewer runs, one that
            has this verdict is enough.
    """

    precision: float | None = None
    max_runs: int | None = None
    max_time_s: float | None = None
    allow_early_stop: bool = True
    until_decided: bool = False
    at_any_size: bool = False
    expected: Status | None = None


class StoppingRule(NamedTuple):
    """A sequential test. Its batches depend only on the results, and not on the number of jobs.

    Attributes:
        min_runs: The first batch.
        runs: The planned number. Only clear evidence ends the experiment sooner.
        max_runs: The limit on further runs, for an inconclusive verdict or for `precision`.
        batch_runs: The size of the batches up to `runs`. With 0, the runs triple each time.
        precision: The target for the relative half-width of each workload's main metrics.
        max_time_s: The wall-clock time after which only the first batch goes on.
        early_precision: The same half-width of the busiest workload, without which the experiment
            does not end before `runs`, unless it fails.
        may_shorten: Whether shorter runs may decide a large scenario.
        at_any_size: Whether they may decide a small one too.
        expected: The verdict that other results imply, which one run is enough to confirm.
        may_extend: Whether longer runs follow if these were too short to decide.
        trusts_one_pass: Whether one run that clearly passes is enough. One that clearly fails is.
        needs_all_runs: Whether only a first run that makes the others useless ends it early.
        may_shrink: Whether the size of the swarm decides the number of runs; see `within`.
    """

    min_runs: int
    runs: int
    max_runs: int = 0
    batch_runs: int = 0
    precision: float | None = None
    max_time_s: float | None = None
    early_precision: float | None = None
    may_shorten: bool = False
    at_any_size: bool = False
    expected: Status | None = None
    may_extend: bool = False
    trusts_one_pass: bool = False
    needs_all_runs: bool = False
    may_shrink: bool = False

    @classmethod
    def exactly(cls, runs: int) -> StoppingRule:
        """Return the rule for a fixed number of runs."""
        return cls(runs, runs)

    def at_most(self, runs: int) -> StoppingRule:
        """Return a copy that never gives more than this many runs."""
        return self._replace(
            min_runs=min(self.min_runs, runs), runs=min(self.runs, runs), max_runs=0
        )

    def up_to(self, runs: int) -> StoppingRule:
        """Return the same, with those further runs for an open verdict that are within that."""
        return self.at_most(runs)._replace(max_runs=min(self.max_runs, runs))

    def expect_pass(self) -> StoppingRule:
        """Return a copy for which the first run of a large scenario is enough, if it passes."""
        return self._replace(expected="pass")

    def seek_failure(self) -> StoppingRule:
        """Return a copy without further runs, which at a limit only leave it open for longer."""
        return self._replace(max_runs=min(self.max_runs, self.runs), expected="pass")

    def within(self, max_work_s: float, run_work_s: float) -> StoppingRule:
        """Return a copy with the runs that fit into some work, if it may shrink.

        Expensive runs have many requests and vary little, so the fewest that give an interval are
        enough.
        """
        if not self.may_shrink:
            return self
        return self.up_to(max(MIN_RUNS_FOR_T_INTERVAL, int(max_work_s / run_work_s)))

    def count_runs(self, evidence: Evidence) -> int:
        """Return the total to simulate next. The experiment ends if it has that many already."""
        done = evidence.runs
        if self.precision:
            worst = measure_precision(evidence)
            if worst is None or worst[1] <= self.precision:
                return done
            return min(self.max_runs, plan_next_replication_count(done, worst[1], self.precision))
        if done < self.runs:
            step = self.batch_runs or max(2 * done, MIN_RUNS_FOR_VERDICT - done)
            return done if self._is_clear(evidence) else min(self.runs, done + step)
        usual = max(self.runs, INITIAL_REPLICATIONS)
        if evidence.status != "inconclusive" or done > usual:
            return done
        if done < usual:  # Fewer runs predict too poorly how many are needed.
            return min(self.max_runs, usual)
        open_checks = (each for each in evidence.checks if each.status == "inconclusive")
        needed = done + max(each.more_runs or HARD_MAX_RUNS for each in open_checks)
        return min(self.max_runs, SPARE_RUNS_FACTOR * needed) if needed <= self.max_runs else done

    def is_decided_early(self, evidence: Evidence) -> bool:
        """Return whether no further run can decide a check, and figures meet `early_precision`."""
        worst = measure_precision(evidence, only_busiest=True)
        is_precise = worst is not None and worst[1] <= (self.early_precision or 0)
        open_checks = (each for each in evidence.checks if each.status == "inconclusive")
        return is_precise and all(map(self._lacks_requests, open_checks))

    def describe_precision(self, evidence: Evidence) -> PrecisionReport | None:
        """Return how narrow the intervals became, or None if no precision ended the experiment."""
        is_cut_short = evidence.experiment.period or evidence.runs < self.runs
        if not (self.precision or (self.early_precision and is_cut_short)):
            return None
        worst = measure_precision(evidence, only_busiest=not self.precision)
        metric, achieved = worst or (None, None)
        return PrecisionReport.model_validate(
            {
                "target": self.precision or self.early_precision,
                "achieved": achieved,
                "metric": metric,
                "stopped_by": self._name_stop_reason(evidence.runs, achieved),
                "runs_at_checks": evidence.batches,
            }
        )

    def _name_stop_reason(self, runs: int, achieved: float | None) -> str:
        if not self.precision:
            return "decided"
        if achieved is None:
            return "no_data"
        if achieved <= self.precision:
            return "precision"
        return "max_runs" if runs >= self.max_runs else "max_time"

    def _is_clear(self, evidence: Evidence) -> bool:
        """Return whether going on up to `runs` is unlikely to change the status."""
        status = evidence.status
        done = evidence.runs
        if evidence.case_runs:  # Only further runs can show a harm that is rare.
            return status == "fail"
        if done == 1 and serves_nothing(evidence):
            return True
        if done == 1 and self._is_undecidable(evidence):
            return True
        if self.needs_all_runs:
            return False
        if self.early_precision and done == 1:
            return self._is_one_run_decisive(evidence)
        # A failure needs no precise figures, because the swarm has to change anyway.
        if self.early_precision and status != "fail" and not self.is_decided_early(evidence):
            return False
        if done == 1:
            margin = evidence.margin
            return margin < -CLEAR_MARGIN or (self.trusts_one_pass and margin > CLEAR_MARGIN)
        if evidence.needs_longer_runs:
            return True
        if done < MIN_RUNS_FOR_T_INTERVAL and status != "fail":
            return False
        if status == "pass" and done <= MIN_RUNS_FOR_VERDICT and may_differ_in_other_runs(evidence):
            return False
        final = (self._is_final(each, done) for each in evidence.checks if each.status == status)
        return any(final) if status == "fail" else all(final)

    def _lacks_requests(self, check: ThresholdResult) -> bool:
        """Return whether all runs together would have too few requests for a percentile."""
        return count_runs_for_percentile(check.reason) > max(self.runs, self.max_runs)

    def _is_undecidable(self, evidence: Evidence) -> bool:
        """Return whether the first run shows that the others can neither pass nor fail."""
        lacking = [each for each in evidence.checks if self._lacks_requests(each)]
        if not lacking or evidence.status == "fail":
            return False
        others = (x for x in evidence.checks if x.status != "pass" and x not in lacking)
        if any((each.margin or 0) <= CLEAR_MARGIN for each in others):
            return False
        return not may_miss_percentile(evidence) and is_typical(evidence)

    def _is_one_run_decisive(self, evidence: Evidence) -> bool:
        """Return whether the first run of a large scenario decides its verdict."""
        if evidence.status == self.expected:
            return True
        is_clear_pass = evidence.status == "pass" and evidence.margin > CLEAR_MARGIN
        if is_clear_pass:
            return self.trusts_one_pass and is_typical(evidence)
        return is_certain_failure(evidence)

    def _is_final(self, check: ThresholdResult, done: int) -> bool:
        if count_runs_for_percentile(check.reason):
            return self._lacks_requests(check)
        if check.status == "inconclusive":
            needs_too_many = (check.more_runs or 0) > max(self.runs, self.max_runs)
            is_futile = needs_too_many and 2 * done >= self.runs
            return check.margin is None or is_futile
        if check.value is None or check.low is None or check.high is None:
            return True
        wide = t_quantile((1 + INTERIM_CONFIDENCE_LEVEL) / 2, done - 1)
        narrow = t_quantile((1 + CONFIDENCE_LEVEL) / 2, done - 1)
        half_width = max(check.high - check.value, check.value - check.low)
        return abs(check.value - check.limit) >= half_width * wide / narrow


#: One run, which guides a search and proves nothing.
PROBE = StoppingRule.exactly(1)
#: The peak of a load.
PEAK = StoppingRule(4, 8, 20, may_extend=True, may_shrink=True)
#: Each load of the search for the max load.
LOAD = StoppingRule(1, 4, trusts_one_pass=True)
#: A count of nodes or a machine type that `plan` verifies.
POINT = StoppingRule(4, 8, may_extend=True, may_shorten=True)
#: The short runs of a large scenario.
SHORT = StoppingRule(1, 5, 16, batch_runs=2)
#: A change that `run` may recommend, and one that `fix` may put into a patch.
CHANGE = StoppingRule(1, 4, may_extend=True, trusts_one_pass=True)
PATCH = StoppingRule(1, 24, may_extend=True, may_shorten=True)
#: A crash or update that must do no harm. Harm in a third of all runs is seen 96% of the time.
EVENT = StoppingRule(1, 8)
#: Each loss that a goal must survive, in `run`, `plan` and `fix`.
SPARES = StoppingRule(1, EVENT.runs, 40, batch_runs=2, may_extend=True)
#: The worst placement sample.
WORST_SAMPLE = StoppingRule(1, 4, trusts_one_pass=True, may_shrink=True)


def measure_precision(
    evidence: Evidence, *, only_busiest: bool = False
) -> tuple[str, float] | None:
    """Return the path and relative half-width of the least precise main metric, if there is one."""
    workloads = evidence.workloads
    loads = evidence.scenario.load
    busiest = max(workloads, key=lambda name: workloads[name].sent, default="")
    return find_least_precise_metric(
        {
            f"workloads.{name}.{metric}": each.get_estimates()[metric]
            for name, each in workloads.items()
            if not only_busiest or loads[name].bulk or name == busiest
            for metric in (
                BULK_PRECISION_METRICS if loads[name].bulk else REQUEST_PRECISION_METRICS
            )
            if None not in each.samples[metric]
        }
    )


def read_stopping_rule(scenario: Scenario, runs: int | None, options: Stopping) -> StoppingRule:
    """Return the runs or the precision that the options ask for, or else the scenario.

    `runs` is exact, unless the options have a precision too.

    Raises:
        EngineError: The number of runs or the precision is out of range.
    """
    precision = options.precision
    max_time_s = options.max_time_s
    if runs is None:
        runs = scenario.runs
        precision = scenario.precision if precision is None else precision
    if not 1 <= runs <= HARD_MAX_RUNS:
        raise EngineError(f"the number of runs must be from 1 to {HARD_MAX_RUNS}, not {runs}")
    if precision is None:
        return StoppingRule.exactly(runs)
    if not 0 < precision < 1:
        raise EngineError(f"the precision must be a fraction between 0 and 1, not {precision}")
    if max_time_s is None and scenario.max_time is not None:
        max_time_s = scenario.max_time / PS_PER_S
    most = min(options.max_runs or scenario.max_runs or DEFAULT_MAX_RUNS, HARD_MAX_RUNS)
    first = min(max(runs, INITIAL_REPLICATIONS), most)
    return StoppingRule(first, first, most, precision=precision, max_time_s=max_time_s)
