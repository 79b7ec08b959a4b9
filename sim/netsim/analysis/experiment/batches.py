"""Simulates the runs of an experiment in batches, until its stopping rule is satisfied.

After each batch, all runs so far are judged, and the rule says how many there should be in total.
Idle workers simulate ahead, but such a run counts only once the rule asks for it. The evidence
therefore does not depend on the number of jobs.

A default threshold that is open because the runs ended during a recovery, an update or a growing
backlog gets runs of four times the duration. These are skipped if `--effort verdict` comes with a
number of runs, or if they would take more than a few seconds.
"""

from __future__ import annotations

import math
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import (
    Experiment,
)
from netsim.analysis.experiment.judging import judge_runs
from netsim.analysis.experiment.run_store import NoRunError, Order, RunStore, fingerprint_scenario
from netsim.analysis.experiment.short_runs import (
    is_too_short,
)
from netsim.analysis.experiment.slow_reactions import explain_near_reaction
from netsim.analysis.experiment.stopping import StoppingRule
from netsim.core.stats.sequential import INITIAL_REPLICATIONS
from netsim.network.model.entities import Model
from netsim.results.records.run_record import RunRecord


class BatchSampler:
    """The runs of one experiment, which all have the same length.

    Attributes:
        records: The finished runs that the rule has asked for, by their number from 0.
        is_short: Whether these are short runs, which stand in for those of a large scenario.
    """

    def __init__(
        self, store: RunStore, experiment: Experiment, model: Model, rule: StoppingRule
    ) -> None:
        """Prepare the first batch. The rule's time limit starts now."""
        self._store = store
        self._experiment = experiment
        self._model = model
        self._rule = rule
        self._job = store.create_job(experiment, model)
        self._scenario_key = fingerprint_scenario(model.scenario)
        self._deadline_s = time.perf_counter() + (rule.max_time_s or math.inf)
        self._estimate_s = cache(partial(store.estimate_run_work_s, experiment))
        self._wanted_runs = rule.min_runs
        self._runs_after_each_batch: list[int] = []
        self.records: dict[int, RunRecord] = {}
        self.is_short = bool(experiment.period and rule.early_precision)

    def sample(self) -> Evidence:
        """Add batches until the rule wants no more, time is up, or the runs prove too short."""
        while True:
            self._simulate_batch()
            finished = self._list_consecutive_runs()
            self._runs_after_each_batch.append(len(finished))
            evidence = judge_runs(self._experiment, self._model, finished)
            if evidence.metrics:
                self._store.keep_on_disk(evidence.metrics.resources)
            evidence = replace(evidence, batches=tuple(self._runs_after_each_batch))
            self._wanted_runs = self._rule.count_runs(evidence)
            if self._wanted_runs <= len(finished) or self._is_late():
                return evidence
            if self._will_be_replaced(evidence):
                return evidence

    def _will_be_replaced(self, evidence: Evidence) -> bool:
        """Return whether longer runs must follow, so that more of these would be wasted."""
        assert evidence.metrics is not None
        if self.is_short:
            return is_too_short(evidence) or explain_near_reaction(evidence.metrics) is not None
        may_grow = self._rule.may_extend and self._experiment.length is not None
        if not may_grow or evidence.point_status == "fail":
            return False
        return self._experiment.extend(evidence.metrics, evidence.checks) is not None

    def _simulate_batch(self) -> None:
        """Simulate the runs that are missing, and name those of the next batch to idle workers."""
        rule = self._rule
        likely_runs = max(rule.runs, min(rule.max_runs, INITIAL_REPLICATIONS))
        likely = [self._order(number) for number in range(self._wanted_runs, likely_runs)]
        missing = range(len(self.records), self._wanted_runs)
        self._store.map(partial(self._add_run, likely), missing)

    def _add_run(self, likely: Sequence[Order], number: int) -> None:
        order = self._order(number)
        is_last = number + 1 == self._wanted_runs
        fetch = partial(self._store.fetch_run, order, likely if is_last else ())
        with suppress(NoRunError):  # Time is up.
            self.records[number] = self._store.get_or_create_run(order.key, self._model, fetch)

    def _order(self, number: int) -> Order:
        index = self._experiment.first_run + number
        key = self._scenario_key, self._job.seed, index
        return Order(key, self._job, index, self._estimate_s, self._is_late)

    def _list_consecutive_runs(self) -> list[RunRecord]:
        """Return the runs before the first gap. Keeping later ones would favor the quick ones."""
        records = []
        for number in range(self._wanted_runs):
            if number not in self.records:
                break
            records.append(self.records[number])
        return records

    def _is_late(self) -> bool:
        """Return whether time is up. The first batch always finishes."""
        return bool(self._runs_after_each_batch) and time.perf_counter() >= self._deadline_s
