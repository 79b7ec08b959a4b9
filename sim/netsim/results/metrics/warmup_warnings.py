"""Detects workloads that have not settled after the warm-up (MSER-5), or drew too few sizes."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence

from netsim.core.messages import Message, message
from netsim.core.stats.mser import (
    MIN_MSER_BATCHES,
    OBSERVATIONS_PER_BATCH,
    detect_initial_transient,
)
from netsim.core.time_units import PS_PER_S
from netsim.results.records.columns import OutcomeColumn
from netsim.results.records.latency import compute_mean_latency_ps
from netsim.results.records.run_record import RunRecord, WorkloadRecord
from netsim.scenario.schema.root import Scenario
from netsim.scenario.time_scales import count_requests_for_sizes

#: A suggested warm-up is rounded up to a multiple of this.
_SUGGESTED_WARMUP_STEP_PS = PS_PER_S // 10


def find_warmup_warnings(scenario: Scenario, records: Sequence[RunRecord]) -> Iterator[Message]:
    """Yield one warning if workloads need a longer warm-up, with the figures of the slowest.

    Only a constant load has a steady state, and only until the first fault or operation.
    """
    transients_ps = {}
    for name, load in scenario.load.items():
        has_ramp = load.rate is not None and len(load.rate.points) != 1
        if load.bulk is not None or load.start or has_ramp:
            continue
        transient_ps = measure_latency_settling_time_ps(
            [run.workloads[name] for run in records], scenario.undisturbed_ps
        )
        if transient_ps:
            transients_ps[name] = transient_ps
    if transients_ps:
        slowest, *others = sorted(transients_ps, key=lambda name: -transients_ps[name])
        steps = -(-(scenario.warmup_ps + transients_ps[slowest]) // _SUGGESTED_WARMUP_STEP_PS)
        yield message(
            "run_warning.short_warmup",
            workload=slowest,
            others=others,
            warmup_s=scenario.warmup_ps / PS_PER_S,
            transient_s=transients_ps[slowest] / PS_PER_S,
            suggested_s=steps * _SUGGESTED_WARMUP_STEP_PS / PS_PER_S,
        )


def find_size_warnings(scenario: Scenario, records: Sequence[RunRecord]) -> Iterator[Message]:
    """Yield a warning for each workload with under half the requests that its sizes need."""
    for name in scenario.load:
        sent = sum(int(x.workloads[name].outcome_counts_by_start_slice.sum()) for x in records)
        if not sent:
            continue
        needed = count_requests_for_sizes(scenario, name)
        if 2 * sent < needed:
            suggested_s = math.ceil(scenario.duration / PS_PER_S * needed / sent)
            yield message(
                "run_warning.few_sizes", workload=name, sent=sent, suggested_s=suggested_s
            )


def measure_latency_settling_time_ps(runs: Sequence[WorkloadRecord], until_ps: int) -> int:
    """Return how long the latency keeps drifting after the configured warm-up has ended.

    The result is 0 if the latency had already settled or there are too few requests to decide.
    """
    slice_ps = runs[0].slice_ps
    full_slices = min(len(runs[0].histogram), until_ps // slice_ps)
    for size in range(1, full_slices // MIN_MSER_BATCHES + 1):
        batches = [(index * size, (index + 1) * size) for index in range(full_slices // size)]
        if all(
            run.outcome_counts_by_start_slice[slice(*batch), OutcomeColumn.COMPLETED].sum()
            >= OBSERVATIONS_PER_BATCH
            for run in runs
            for batch in batches
        ):
            means = [
                [compute_mean_latency_ps(run, *batch) or 0.0 for batch in batches] for run in runs
            ]
            return detect_initial_transient(means) * size * slice_ps
    return 0
