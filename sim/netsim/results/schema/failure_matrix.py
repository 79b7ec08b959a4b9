"""`summary.failure_matrix`: what the loss of each node and the update of each service cost."""

from __future__ import annotations

from typing import Literal

from netsim.core.stats.intervals import RoundedFloat
from netsim.results.schema.base import ResultModel, SampledEstimate
from netsim.results.schema.causes import ExplainedEvent
from netsim.results.schema.failovers import JobImpact
from netsim.results.schema.sessions import SessionImpact
from netsim.results.schema.thresholds import ThresholdResult

MatrixOutcome = Literal["not_simulated", "unaffected", "recovered", "degraded", "not_recovered"]
MATRIX_OUTCOMES_WORST_FIRST: tuple[MatrixOutcome, ...] = (
    "not_recovered",
    "degraded",
    "recovered",
    "unaffected",
    "not_simulated",
)
#: The target of the case in which the Raft leader crashes.
LEADER_TARGET = "leader"
#: Fewer runs show too little of their spread for a confidence interval.
MIN_RUNS_FOR_T_INTERVAL = 3
#: In a comparison, a smaller impact counts as this many seconds of errors, or as the requests of
#: that time.
MIN_COMPARED_OUTAGE_S = 0.25


class FailureCase(ResultModel):
    """The crash of a node, or the rolling update of a service."""

    kind: Literal["node", "update"]
    """Whether a node crashes or a service is updated."""
    target: str
    """The node, `leader`, or the service. A manager that is named crashes as a follower."""
    equivalent: tuple[str, ...] = ()
    """The other nodes with the same role, tasks and traffic. For `leader`: the managers whose
    loss as the leader is the worst."""
    services: tuple[str, ...] = ()
    """The services and containers with a task on the node."""


class TypicalRun(ResultModel):
    """Of the runs of a case with the worst outcome, the one that is nearest to the mean."""

    run: int
    """The value of `--first-run` that selects its random numbers."""
    set: dict[str, str]
    """The `--set` overrides that repeat it, in addition to those of `manifest.command`."""
    failed_requests: RoundedFloat
    """The failed requests in this run."""


class FailureImpact(ExplainedEvent, FailureCase):
    """A row of the failure matrix: a simulated case, and its impact on clients.

    With fewer than three runs, `low` and `high` of both figures are not computed from the samples,
    but from the spread between runs that is typical of such cases.
    """

    outcome: MatrixOutcome
    """The worst outcome of any run, as in `failovers`. `unaffected` means that the swarm recovered
    and the failed requests per run round to 0. A row that recovers is `degraded` if a threshold
    that held before the event no longer holds. `not_simulated` means that no request reaches the
    updated service, so the figures say nothing about its real clients."""
    errors_for_s: SampledEstimate
    """How long more than 1% of the requests of a workload failed or got no response."""
    failed_requests: SampledEstimate
    """The requests that failed, never got a response, or were not sent by blocked users."""
    jobs: JobImpact | None = None
    """The effect on the jobs of message queues. Null if there was none."""
    sessions: SessionImpact | None = None
    """The effect on connections that stay open. Null if there was none."""
    typical_run: TypicalRun | None = None
    """The run that `phases` describes, and how to repeat it."""
    is_ongoing: bool = False
    """Whether requests still failed at the end of a run. Both figures are then lower bounds."""
    observed_s: RoundedFloat
    """How long the longest run went on after the event."""
    simulated_fraction: RoundedFloat = 1.0
    """Below 1 if an update would have taken too long, so that only its busiest tasks were replaced.
    It is then their share of the service's requests, and both figures have been divided by it."""
    thresholds: tuple[ThresholdResult, ...] = ()
    """The checks that held before the event, evaluated on the state after the recovery. Empty if
    clients did not recover, or if simulating that state would have taken too long."""
    error_rates: tuple[RoundedFloat, ...] = ()
    """The error rate of all workloads and runs in equal steps, from the event to `observed_s`."""

    @property
    def severity(self) -> tuple[int, bool, float, float, float]:
        """A sort key that is larger the more harm this node failure or update does to clients."""
        # Errors that never end grow with the length of the run, so their rate is compared.
        period_s = self.observed_s if self.is_ongoing else 1
        return (
            -MATRIX_OUTCOMES_WORST_FIRST.index(self.outcome),
            self.is_ongoing,
            (self.failed_requests.value or 0.0) / period_s,
            self.errors_for_s.value or 0.0,
            self.sessions.disconnections * self.sessions.mean_disconnected_s
            if self.sessions
            else 0,
        )
