"""The `thresholds` section: the verdict on each threshold of the scenario."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Literal

from netsim.core.messages import Message
from netsim.core.stats.intervals import Estimate, RoundedFloat
from netsim.results.schema.base import ResultModel
from netsim.results.schema.place import Place

#: The `text` of the check that closed-loop users saturate no resource. Only the max load has it.
USERS_CAPACITY_CHECK = "capacity.users"
#: The `text` of the check that `docker stack deploy` accepts the stack files.
DEPLOYS_CHECK = "deploys"

Status = Literal["pass", "fail", "inconclusive"]
STATUSES_WORST_FIRST: tuple[Status, ...] = ("fail", "inconclusive", "pass")
OverallResult = Literal["pass", "fail", "inconclusive", "estimate"]
CheckKind = Literal[
    "latency",
    "errors",
    "cpu",
    "utilization",
    "failure_matrix",
    "availability",
    "redundancy",
    "other",
    # Only default checks have these.
    "backlog",
    "recovery",
    "sessions",
    "capacity",
    "cpu_credits",
    "limit",
    "health",
    "reachability",
    "calibration",
    "policy",
    "upstreams",
    "input",
    "stack",
    "rollout",
    "peak",
    "draw",
    "data",
    "lossless",
    "feasibility",
]


class ThresholdResult(ResultModel):
    """A threshold, the value that was measured for it and the verdict."""

    text: str
    """The threshold as written in the scenario, or the name of an implicit threshold."""
    metric: str = ""
    """The path of the metric, such as `users.latency.p99`. It can contain wildcards."""
    kind: CheckKind = "other"
    """What is checked."""
    place: Place | None = None
    """The workload, call, queue or service that is checked, or that owns `resource`."""
    resource: str | None = None
    """The resource that is checked, such as `worker-1/cpu`."""
    value: RoundedFloat | None
    """The measured value, in `unit`. Null if it is unknown."""
    low: RoundedFloat | None
    """The lower end of the confidence interval."""
    high: RoundedFloat | None
    """The upper end of the confidence interval."""
    status: Status
    """`pass` if the entire confidence interval meets the limit, `fail` if none of it does or the
    value misses the limit by a factor of two, and `inconclusive` otherwise."""
    margin: RoundedFloat | None = None
    """The distance of the value from the limit, as a fraction of the larger of the two: from -1
    to 1, and positive if the limit is met. Without a value, it is -1 for a failure, or null."""
    limit: float
    """The limit, in `unit`. For a relative threshold, the allowed change."""
    unit: str
    """`s`, `/s`, `bit/s`, `share` (a fraction), or an empty string for counts and ratios."""
    relative: bool = False
    """Whether the numbers are changes from a baseline result: 0.05 means 5% higher."""
    worst_match: str | None = None
    """If the threshold covers several workloads, nodes or resources: the one that is reported."""
    chance: RoundedFloat | None = None
    """If a worst sample decides it: the share of the deployments that are at least as bad."""
    run_quantile: float | None = None
    """The quantile across runs that was used for an outage or failover time. Null for a mean."""
    more_runs: int | None = None
    """The estimated number of additional runs that would decide an inconclusive threshold."""
    reason: Message | None = None
    """Why the verdict is inconclusive, or why an expected event never happened."""
    implicit: Message | None = None
    """The condition of an implicit threshold. Null for a threshold that the scenario lists."""
    line: int = 0
    """The line of the threshold in the scenario, or 0 if there is none."""
    column: int = 0
    """The column in that line, or 0."""

    @property
    def needs_matrix(self) -> bool:
        """Whether it is judged on simulated failures, and not on the scenario's own runs."""
        return self.kind in ("failure_matrix", "availability", "redundancy")

    @property
    def is_model_caveat(self) -> bool:
        """Whether it is about an input or a mechanism, so that no run can decide it."""
        is_rejection = (self.kind, self.text) == ("stack", DEPLOYS_CHECK)
        return is_rejection or self.kind in ("calibration", "policy", "upstreams", "input")

    def is_at(self, *kinds: str) -> bool:
        """Return whether its place is of one of these kinds, such as `queue`."""
        return self.place is not None and self.place.kind in kinds

    @property
    def severity(self) -> tuple[int, float]:
        """A key that sorts from the clearest pass to the clearest failure."""
        margin = 1.0 if self.margin is None else self.margin
        return ("pass", "inconclusive", "fail").index(self.status), -margin

    @property
    def estimate(self) -> Estimate:
        """The measured value with its confidence interval."""
        return Estimate(self.value, self.low, self.high)


def combine_statuses(statuses: Iterable[Status]) -> Status:
    """Return the worst status: `fail`, then `inconclusive`. Without any status, return `pass`."""
    return min(statuses, key=STATUSES_WORST_FIRST.index, default="pass")
