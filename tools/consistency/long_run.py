"""The long plain runs against which answers are checked, and what counts as a clear failure."""

from __future__ import annotations

from collections.abc import Iterator

import netsim
from netsim.core.time_units import PS_PER_S
from netsim.results.schema.thresholds import ThresholdResult
from netsim.results.schema.workloads import WorkloadMetrics

#: Added to a scenario's seed, so that no random number is shared with the answer.
SEED_OFFSET = 10**6
LONG_RUNS, LENGTH_FACTOR = 3, 8
#: A long run is shortened toward this many requests, but not below twice the original duration.
MAX_REQUESTS_PER_RUN = 20_000
#: A value clearly misses its limit if it does so by this fraction.
CLEAR_MARGIN = 0.1
#: The documented default. It is repeated here, so that the counts do not depend on the verdict.
DEFAULT_ERROR_RATE = 0.01


def run_longer(scenario: netsim.Scenario, rps: float, runs: int = LONG_RUNS) -> netsim.Result:
    """Simulate a scenario of about `rps` req/s for several times its duration, with other seeds."""
    affordable = MAX_REQUESTS_PER_RUN / (rps * scenario.duration / PS_PER_S)
    duration_ps = scenario.duration * round(min(LENGTH_FACTOR, max(2, affordable)))
    return run_plain(scenario.model_copy(update={"duration": duration_ps}), runs)


def run_plain(scenario: netsim.Scenario, runs: int = LONG_RUNS * LENGTH_FACTOR) -> netsim.Result:
    """Simulate a scenario as it is, with other seeds."""
    return netsim.run(scenario, seed=scenario.seed + SEED_OFFSET, runs=runs, effort="verdict")


def is_count(check: ThresholdResult) -> bool:
    """Return whether a threshold limits a count for each run, which grows with the duration."""
    return check.metric.endswith(".failed") and not check.implicit


def describe_unmet(checks: list[ThresholdResult]) -> list[str]:
    """Describe the checks that do not pass."""
    return [f"{c.text}: {c.status} at {c.value}" for c in checks if c.status != "pass"]


def measure_unmet(checks: list[ThresholdResult]) -> int:
    """Return the size of a miss of checks that should pass: 2 if one fails, and otherwise 1."""
    return 2 if any(check.status == "fail" for check in checks) else 1


def is_clear_failure(check: ThresholdResult) -> bool:
    """Return whether a check fails by more than `CLEAR_MARGIN`."""
    return check.status == "fail" and (check.margin is None or check.margin < -CLEAR_MARGIN)


def iter_failures_in_counts(result: netsim.Result, *, is_steady: bool) -> Iterator[str]:
    """Describe the clear failures that a long run's raw counts show, without reading any status.

    Faults and peaks may cause errors and delays, so only work that is left over counts then.
    """
    limits = {check.metric: check.limit for check in result.thresholds if not check.implicit}
    for name, load in result.workload_metrics.items():
        unserved = load.sent - load.completed - (0 if is_steady else load.failed)
        allowed = 2 * limits.get(f"{name}.errors", DEFAULT_ERROR_RATE)
        if unserved > (allowed if is_steady else max(allowed, CLEAR_MARGIN)) * load.sent:
            yield f"{name}: {unserved} of {load.sent} requests were not served"
        if not is_steady:
            continue
        for percentile in (50, 95, 99):
            if limit_s := limits.get(f"{name}.latency.p{percentile}"):
                late = _count_slower_than(load, (1 + CLEAR_MARGIN) * limit_s)
                if late > (1 + CLEAR_MARGIN) * (1 - percentile / 100) * load.sent:
                    yield f"{name}: {late} of {load.sent} requests took over {limit_s} s"
    for name, queue in result.queues.items():
        waiting = queue.depth["end"].value or 0
        published = queue.published.value or 0
        if waiting > CLEAR_MARGIN * published:
            yield f"{name}: {waiting} of {published} messages still wait"


def _count_slower_than(load: WorkloadMetrics, limit_s: float) -> int:
    bins = zip(load.latency_histogram.low_s, load.latency_histogram.counts, strict=True)
    return load.sent - load.failed - sum(count for low_s, count in bins if low_s <= limit_s)
