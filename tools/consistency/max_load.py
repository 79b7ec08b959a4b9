"""The checks that the max load can be sustained, and that it obeys the utilization law."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.experiment.experiment import Experiment
from tools.consistency.case import Case
from tools.consistency.long_run import (
    LONG_RUNS,
    describe_unmet,
    is_count,
    iter_failures_in_counts,
    measure_unmet,
    run_longer,
    run_plain,
)
from tools.consistency.queues import ROUNDING
from tools.consistency.registry import Figure, Observation, consistency_check

LOW_END_PASSES = Figure("a long run at the low end of the max load passes", at_least=0.95)
WITHIN_BOUND = Figure("the max load is within the utilization bound")


@consistency_check("max-load", takes_any_scenario=True)
def check_max_load(case: Case) -> Iterator[Observation]:
    """Compare the max load with the bound, and simulate the low end of its interval for long."""
    capacity = case.result.summary.capacity
    load = case.steady.load
    if capacity is None or not capacity.factor.low:
        return
    low = capacity.factor.low
    rates = case.demand.rps_by_workload
    # The bound assumes a fixed mix of workloads, which a closed loop changes as it slows down,
    # and a fixed number of replicas.
    is_autoscaled = any(each.autoscale for each in case.scenario.services.values())
    if not is_autoscaled and (len(load) == 1 or all(each.rate for each in load.values())):
        external_rps = sum(rates[name] for name in rates if load[name].from_ == "outside")
        own = [check for check in case.result.thresholds if not check.implicit]
        served = 1 - max((c.limit for c in own if c.metric.endswith(".errors")), default=0)
        bound = case.demand.max_load_factor * external_rps
        rps = capacity.rps
        is_within = served * (rps.value or rps.low or 0) <= bound * (1 + ROUNDING)
        yield WITHIN_BOUND.observe(is_within, f"{rps.value} req/s, bound {bound:.5g}")
    # The max load is reported as "without" the workloads that fail at any load.
    left_out = case.result.summary.failing_workloads
    scenario = Experiment(case.scenario, load_factor=low, left_out=left_out).list_peaks()[0].loaded
    for runs in (LONG_RUNS, 4 * LONG_RUNS, 16 * LONG_RUNS):
        long = run_longer(scenario, low * sum(rates.values()), runs)
        # A minimum throughput does not limit the load from above.
        checks = [c for c in long.thresholds if "throughput" not in c.metric and not is_count(c)]
        if {check.status for check in checks} - {"pass"} != {"inconclusive"}:
            break
    if any(is_count(check) and check.status != "pass" for check in long.thresholds):
        checks += filter(is_count, run_plain(scenario).thresholds)
    failures = list(iter_failures_in_counts(long, is_steady=True))
    unmet = [*describe_unmet(checks), *failures]
    size = measure_unmet(checks) + len(failures)
    yield LOW_END_PASSES.observe(not unmet, f"{low:.4g}x: {unmet}", size)
