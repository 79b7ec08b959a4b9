"""Finds how much the max load depends on the inputs that were assumed."""

from __future__ import annotations

from netsim.analysis.answer.state import Answer
from netsim.analysis.answer.step import Step
from netsim.analysis.capacity.assumption_ranges import (
    count_range_calculations,
    estimate_capacity_range,
    list_assumed_inputs,
)
from netsim.analysis.experiment.needs import Need
from netsim.core.cause import CauseCode, has_trait
from netsim.core.messages import message
from netsim.results.metrics.cost_range import estimate_network_cpu
from netsim.results.schema.summary import CapacityRange

#: The least ratio of the max loads on the fastest and the slowest kernel that widens the range. A
#: search's own interval spans a ratio of about 1.1 to 1.2, so calibrating could not narrow less.
MIN_KERNEL_SPREAD = 1.25


def _run(answer: Answer) -> None:
    try:
        _vary_assumed_inputs(answer)
    finally:  # This needs no run.
        _vary_kernel_costs(answer)


def _vary_assumed_inputs(answer: Answer) -> None:
    runner = answer.runner
    found = answer.limits[-1].found
    metrics = answer.original.metrics
    assert metrics is not None
    runner.count_calculations(metrics.model, count_range_calculations(answer.base.scenario))
    range_rps, effects = estimate_capacity_range(runner, found, answer.summary.load_rps or 0.0)
    if range_rps is None:
        return
    assumptions = list_assumed_inputs(answer.base.system, effects)
    answer.update(range_per_s=range_rps, assumptions=tuple(assumptions))


def _vary_kernel_costs(answer: Answer) -> None:
    """Widen the range by the spread between machines, if the kernel's work sets the limit."""
    summary = answer.summary
    metrics = answer.original.metrics
    capacity = summary.capacity
    if not (metrics and capacity and capacity.cause and capacity.rps.value):
        return
    workload = metrics.workloads.get(summary.workload or "")
    cpu = estimate_network_cpu(metrics.model, workload) if workload else None
    if cpu is None or not has_trait(capacity.cause.code, "cpu_time"):
        return
    low, high = cpu.capacity_factors.low, cpu.capacity_factors.high
    if capacity.cause.code == CauseCode.RECEIVE_QUEUE:  # Its CPU does nothing else.
        low, high = cpu.time_s / cpu.range_s.high, cpu.time_s / cpu.range_s.low
    if high < MIN_KERNEL_SPREAD * low:
        return
    known = summary.range_per_s or CapacityRange(
        low=capacity.rps.low or capacity.rps.value, high=capacity.rps.high or capacity.rps.value
    )
    ends = {
        "low": min(known.low, low * capacity.rps.value),
        "high": max(known.high, high * capacity.rps.value),
    }
    notes = (*summary.notes, message("summary.kernel_costs"))
    answer.update(range_per_s=known.model_copy(update=ends), notes=notes)


CAPACITY_RANGE = Step(
    name="capacity_range",
    need=Need.LOW_END,
    is_needed=lambda answer: bool(answer.limits),
    run=_run,
    requires=("cpu",),
)
