"""Expectations against a stored result: ``users.latency.p99 < baseline + 5%`` and ``baseline: +5%``."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from netsim.core.stats.compare import REASON_ZERO_BASELINE, MeanComparison, compare_means
from netsim.core.stats.intervals import Estimate
from netsim.results.metrics.user_metrics import FELT
from netsim.results.thresholds.verdict import Judged, Status, judged, together
from netsim.scenario.thresholds import Threshold

if TYPE_CHECKING:
    from netsim.results.result import Result

NO_BASELINE = "no baseline was given: --baseline FILE names a result.json"
Samples = Mapping[str, Sequence[float | None]]


class Against(NamedTuple):
    """The samples of a run, and of the stored one if there is one; ``paired`` if they share their seed."""

    own: Samples
    base: Samples | None = None
    paired: bool = False

    @classmethod
    def of(cls, own: Samples, seed: int, baseline: Result | None) -> Against:
        """A run of ``seed`` against a stored result."""
        if baseline is None:
            return cls(own)
        return cls(own, baseline.data.get("samples", {}), baseline.data["manifest"]["seed"] == seed)

    def change(self, path: str) -> MeanComparison | None:
        """From the stored to the present number; None if one of them has no samples."""
        base, own = (self.base or {}).get(path), self.own.get(path)
        return None if base is None or own is None else compare_means(base, own, self.paired)


def path_of(expectation: Threshold, name: str) -> str:
    """Where the samples of an expectation's number are."""
    if expectation.kind == "workload":
        key = {
            "latency": f"latency_s.{expectation.detail}",
            "errors": "error_rate",
            "outage": "outage_s",
            "jitter": "jitter_s",
            "throughput": "throughput_per_s",
            "goodput": "goodput_bps",
            "speed": "speed_bps",
        }.get(expectation.metric, expectation.metric)
        return f"workloads.{name}.{key}"
    if expectation.kind == "node":
        return f"nodes.{name}.{expectation.metric}"
    return (
        f"stations.{name}.{'wait_s.mean' if expectation.metric == 'wait' else expectation.metric}"
    )


def judge_relative(
    expectation: Threshold, names: Sequence[str], against: Against, replications: int
) -> Judged:
    """The verdict on a change against the baseline; ``names`` are those that match."""
    if against.base is None:
        return Judged(expectation, Estimate(), "inconclusive", reason=NO_BASELINE)
    verdicts = []
    for name in names:
        path = path_of(expectation, name)
        moved = against.change(path)
        if moved is None:
            reason = f"the baseline or this run has no samples of {path}"
            verdicts.append(
                Judged(expectation, Estimate(reason=reason), "inconclusive", name, None, reason)
            )
        else:
            verdicts.append(_judged(expectation, moved, 1, replications, name))
    return together(expectation, verdicts)


def judge_everything(
    expectation: Threshold, workloads: Sequence[str], against: Against, replications: int
) -> Judged:
    """The verdict on the largest worsening of anything that users feel."""
    if against.base is None:
        return Judged(expectation, Estimate(), "inconclusive", reason=NO_BASELINE)
    verdicts = []
    for name in workloads:
        for key, (word, _, more_is_worse) in FELT.items():
            moved = against.change(f"workloads.{name}.{key}")
            if moved is not None and moved.a is not None and moved.b is not None:
                sign = 1 if more_is_worse else -1
                verdicts.append(_judged(expectation, moved, sign, replications, f"{name}.{word}"))
    if not verdicts:
        reason = "the baseline and this run have no number in common"
        return Judged(expectation, Estimate(reason=reason), "inconclusive", reason=reason)
    return together(expectation, verdicts)


def _judged(
    expectation: Threshold, moved: MeanComparison, sign: int, replications: int, where: str
) -> Judged:
    if moved.relative.reason == REASON_ZERO_BASELINE:
        low = moved.difference.low
        status: Status = "fail" if low is not None and low > 0 and sign > 0 else "inconclusive"
        return Judged(expectation, moved.relative, status, where, None, REASON_ZERO_BASELINE)
    relative = moved.relative if sign > 0 else moved.relative.falling(lambda x: -x)
    return judged(expectation, relative, replications, where)
