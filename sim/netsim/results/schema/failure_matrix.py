"""`summary.failure_matrix`: what lost nodes and zones, updates and maintenance cost clients."""

from __future__ import annotations

from typing import Literal

from netsim.core.criteria import MAX_NEGLIGIBLE_FAILURES, MIN_RUNS_FOR_T_INTERVAL
from netsim.core.harm_levels import HarmLevel
from netsim.core.messages import Message
from netsim.core.stats.intervals import RoundedFloat
from netsim.results.schema.base import ResultModel, SampledEstimate
from netsim.results.schema.causes import ExplainedEvent
from netsim.results.schema.other_work import FIGURE_BY_CAUSE, OtherWork
from netsim.results.schema.outcome import MatrixOutcome, Outcome
from netsim.results.schema.thresholds import ThresholdResult

MatrixMethod = Literal["simulated", "approximate", "partial", "screened"]
#: In the order in which their rows are simulated.
CaseKind = Literal["zone", "node", "spine", "external", "update", "cold_start", "drain"]
#: The target of the case in which the Raft leader crashes.
LEADER_TARGET = "leader"
#: The target of the case in which every node is drained in turn, or loses power.
ALL_NODES_TARGET = "all"
ScreeningDoubt = Literal["outage", "utilization", "clients", "replacement"]
#: In a comparison, a smaller impact counts as this many seconds of errors, or as the requests of
#: that time.
MIN_COMPARED_OUTAGE_S = 0.25
#: Rows are ordered by the work that fails within this time after their event.
LOSS_HORIZON_S = 1800
#: A fault whose length netsim has chosen counts with this length there.
STANDARD_FAULT_S = 30
#: Two rows agree if their losses are within this factor, or within this many requests.
MAX_AGREEING_RATIO, MAX_AGREEING_DIFFERENCE = 1.5, 150
#: One run leaves most thresholds undecided. Only those within this margin are in doubt.
CLOSE_THRESHOLD_MARGIN = 0.1
#: With these, the swarm is down or overloaded until someone acts.
_LASTING_OUTCOMES = (
    Outcome.NO_RECOVERY,
    Outcome.OVERLOADED,
    Outcome.MAY_BE_OVERLOADED,
    Outcome.MISSES_THRESHOLDS,
    Outcome.LOSES_JOBS,
    Outcome.LOSES_CALLS,
    Outcome.DEGRADED,
    Outcome.UNFINISHED,
)


def are_losses_similar(first: float, second: float) -> bool:
    """Return whether two counts of failures for one event agree."""
    low, high = sorted((first, second))
    return high <= max(MAX_AGREEING_RATIO * low, low + MAX_AGREEING_DIFFERENCE)


class PlacementSample(ResultModel):
    """A placement that Swarm may choose, in which a node or zone has much of a service."""

    draw: int
    """The value of the scenario's key `draw` that repeats it."""
    chance: RoundedFloat
    """The share of the deployments in which a node or zone has as many of the service's tasks."""
    service: str
    """The service that is most affected."""
    lost: int
    """Its tasks on the nodes that are lost."""
    tasks: int
    """All its tasks."""


class FailureCase(ResultModel):
    """A class of events, such as the crash of one of several similar nodes."""

    kind: CaseKind
    """Whether a node or all nodes of a zone crash, a service is updated, every node is drained in
    turn, an external service stops answering, a spine is lost, or every node loses power and
    returns. The figures of such a cold start count from the return of the first node."""
    target: str
    """The node, `leader`, the zone as `LABEL=VALUE`, the service, the spine, or `all` for a drain
    or a cold start. A manager that is named crashes as a follower."""
    equivalent: tuple[str, ...] = ()
    """The other nodes, zones, services or spines of the class. For `leader`: its managers."""
    duration_s: int = 0
    """For an external service: how long it does not answer."""
    has_leader: bool = False
    """Whether the Raft leader is among the nodes that crash."""
    services: tuple[str, ...] = ()
    """The services and containers with a task on the node, or on any of the nodes."""
    is_node_assumed: bool = False
    """Whether netsim made the node up. `services` then names the row, and `target` means nothing
    to the user."""
    unlucky: PlacementSample | None = None
    """The placement at the 95th percentile, if the row is for that and not for the typical one."""


class Screening(ResultModel):
    """What the scheduler's rules and the demand model say about a case, without a simulation."""

    requests_at_risk: RoundedFloat
    """The requests that its tasks and nodes would get in `at_risk_for_s`. It is no prediction."""
    at_risk_for_s: RoundedFloat
    """About how long the swarm needs to settle."""
    services_down: tuple[str, ...]
    """The services that requests need, and that have no task for some time or for good."""
    busiest_resource: str | None
    """The busiest of the resources that get more work, such as `worker-1/cpu` or `web/workers`."""
    utilization: RoundedFloat
    """Its highest expected utilization during or after the event, with even balancing."""
    doubts: tuple[ScreeningDoubt, ...]
    """Why only a simulation can judge the case. `outage`: a service or a primary is down.
    `utilization`: it is above 70%. Only stored results have `clients` and `replacement`."""


class Imbalance(ResultModel):
    """Where the tasks are after drains or other events. Swarm does not move them back."""

    emptied_nodes: tuple[str, ...]
    """The nodes that had tasks of replicated services before, and have none afterward."""
    emptied_zones: tuple[str, ...] = ()
    """The same for whole zones, such as rack=a."""
    services_on_one_node: dict[str, str] = {}
    """The node of each service whose tasks were spread before, and all share it afterward."""
    max_tasks_before: int
    """The most tasks of replicated services on one node before the first event."""
    max_tasks_after: int
    """The same after the last event."""
    busiest_node: str
    """The node with the highest expected CPU utilization afterward."""
    utilization_before: RoundedFloat
    """The highest expected CPU utilization of a node before, with even balancing."""
    utilization_after: RoundedFloat
    """The same afterward."""


class TypicalRun(ResultModel):
    """Of the runs of a case with the worst outcome, the one that is nearest to the mean."""

    run: int
    """The value of `--first-run` that selects its random numbers."""
    set: dict[str, str]
    """The `--set` overrides that repeat it, in addition to those of `manifest.command`."""
    failed_requests: RoundedFloat | None = None
    """The failed requests in this run. Null unless the row was simulated."""


class FailureCoverage(ResultModel):
    """How many calls and workloads a simulated event has hit."""

    calls: int
    """All of them."""
    simulated: int
    """Those whose destination lost a task, or hung, in a run."""


class FailureImpact(OtherWork, ExplainedEvent, FailureCase):
    """A row of the failure matrix: a case, and its impact on clients.

    `low` and `high` of its figures are a 95% confidence interval only for a simulated row with at
    least three runs. Otherwise they cover the noise of counting and the spread of the timers that
    clients waited for, such as an election's.
    """

    method: MatrixMethod = "simulated"
    """`simulated`: plain runs at the full load. `approximate`: a run at `load_share`, of some
    `steps`, or with other events, whose counts are scaled to the whole. `screened`: only the
    scheduler and the demand model, so there are no figures. If the nodes are assumed, a row of a
    service can have the range of its downtime.
    Only stored results have `partial`: some steps of an update or drain."""
    load_share: RoundedFloat = 1.0
    """The share of the load that its runs had."""
    screening: Screening | None = None
    """What screening says about the case, even if it was then simulated."""
    imbalance: Imbalance | None = None
    """For a drain: the placement that it leaves behind, in a typical run if it was simulated."""
    workloads_left_out: tuple[str, ...] = ()
    """The workloads that the runs left out, because they do not reach the service of the event."""
    result: Outcome
    """How the event ends, in more detail than `outcome`."""
    outcome: MatrixOutcome
    """The worst outcome of any run, as in `failovers`. `unaffected` means that the swarm recovered,
    `failed` rounds to 0 and no request was held up for seconds. A row that recovers is
    `degraded` if a threshold that held before the event no longer holds. `not_simulated` means that
    the row has no run and no certain damage, or that too few requests reach the affected services.
    Only a simulated row can be `unaffected`."""
    lost_data: tuple[str, ...] = ()
    """The data stores that restart without their data, or whose data is at risk from a second
    copy. `result` is then `data_lost`."""
    has_two_writers: bool = False
    """Whether it is the latter: the new task of a data store starts before the old one is gone."""
    errors_for_s: SampledEstimate
    """How long more than 1% of the requests, asynchronous calls or jobs of a place failed."""
    failed: SampledEstimate
    """The requests, asynchronous calls and jobs that failed. `harms` has them by place."""
    failed_requests: SampledEstimate
    """The requests that failed, never got a response, or were not sent by blocked users."""
    failed_async_calls: RoundedFloat = 0.0
    """The calls with `wait: false` that failed, beyond the usual ones, as a mean over the runs.
    No request waits for them, so `failed_requests` does not include them."""
    projected_failures: RoundedFloat = 0.0
    """The requests, calls and jobs that fail in the 30 minutes after the event, by which the rows
    are ordered. Failures that last are extended to that time. The outage of an external service
    counts as 30 s, plus the damage that outlasts it. Without a run, only certain failures count."""
    typical_run: TypicalRun | None = None
    """The run that `phases` describes, and how to repeat it, or how to simulate any other row."""
    fails_threshold: bool = False
    """Whether a threshold on the failure matrix fails because of this row."""
    is_ongoing: bool = False
    """Whether work still failed at the end of a run, or the event leaves an overload in which
    requests pile up. The figures are then lower bounds."""
    ends_within_s: RoundedFloat | None = None
    """If a timer ends those failures: how long after the event it does at the latest. Examples are
    a DNS cache that expires, and TCP giving up dead connections."""
    may_be_overloaded: bool = False
    """Whether the row is in doubt: an overload or more harm is possible, but no run has decided it.
    Its counts are then lower bounds."""
    doubts: tuple[Message, ...] = ()
    """Why a part of the load or of the steps may not stand for the whole event, the worst first."""
    worst_case_failures: RoundedFloat | None = None
    """With `doubts`: what `projected_failures` could be by calculation. The row ranks by it."""
    has_hot_spot: bool = False
    """Only in stored results: whether `thresholds` describe a hot spot after an update."""
    has_few_requests: bool = False
    """Whether requests are so rare that an outage can fail none of them."""
    observed_s: RoundedFloat
    """How long the longest run went on after the event."""
    simulated_fraction: RoundedFloat = 1.0
    """The share of the steps that were simulated, which is 0 for a screened row."""
    steps: tuple[int, int] | None = None
    """If only some batches or nodes were simulated: their number, and that of the whole event."""
    thresholds: tuple[ThresholdResult, ...] = ()
    """The checks that held before the event, evaluated on the last part of its runs. Empty if
    clients did not recover, and unless the row is simulated at the full load."""
    error_rates: tuple[RoundedFloat, ...] = ()
    """The error rate of all workloads and runs in equal steps, from the event to `observed_s`."""

    @property
    def is_by_service(self) -> bool:
        """Whether it was calculated for one service on any node, because the nodes are unknown."""
        return self.is_node_assumed and self.screening is None

    @property
    def is_tested(self) -> bool:
        """Whether enough requests reach the affected services for the figures to mean something."""
        if self.method == "screened":
            return self.result is not Outcome.NOT_TESTED
        return self.outcome != "not_simulated"

    @property
    def is_unaffected(self) -> bool:
        """Whether plain runs showed a recovery in which next to nothing failed."""
        return self.outcome == "unaffected"

    @property
    def has_recovered(self) -> bool:
        """Whether the swarm and its clients end as they were, with or without harm on the way."""
        return self.outcome in ("recovered", "unaffected")

    @property
    def has_lasting_damage(self) -> bool:
        """Whether the swarm or its clients end worse than they were."""
        return self.outcome in ("degraded", "not_recovered")

    @property
    def loses_only_sessions(self) -> bool:
        """Whether the swarm and its requests recover, but some sessions never reconnect."""
        cause = self.outcome_cause
        is_about_sessions = cause is not None and cause.code in FIGURE_BY_CAUSE
        is_lasting = self.sessions is not None and self.sessions.still_disconnected > 0
        return (
            is_about_sessions
            and is_lasting
            and self.result is Outcome.NO_RECOVERY
            and not self.is_ongoing
        )

    @property
    def has_close_threshold(self) -> bool:
        """Whether its runs leave open if a threshold holds afterward, which is near its limit."""
        margins = (each.margin for each in self.thresholds if each.status == "inconclusive")
        return any(x is not None and x < CLOSE_THRESHOLD_MARGIN for x in margins)

    @property
    def has_lasting_errors(self) -> bool:
        """Whether errors go on: as an outage, or above a limit that held before the event."""
        missed = (each.kind for each in self.thresholds if each.status == "fail")
        return self.is_ongoing or "errors" in missed

    @property
    def has_lasting_failures(self) -> bool:
        """Whether `projected_failures` includes some after the runs, even if they are rare."""
        rest = self.projected_failures - (self.failed.value or 0.0)
        rest -= self.count_failed("session")
        return self.method != "screened" and rest > MAX_NEGLIGIBLE_FAILURES

    @property
    def has_interval(self) -> bool:
        """Whether the ranges of its figures are confidence intervals."""
        return self.method == "simulated" and len(self.failed.samples) >= MIN_RUNS_FOR_T_INTERVAL

    @property
    def harm(self) -> HarmLevel:
        """Its place in the order of harm."""
        if self.result is Outcome.DATA_LOST:
            return HarmLevel.DATA_LOSS
        if self.is_ongoing or self.result in _LASTING_OUTCOMES:
            return HarmLevel.LASTING_OUTAGE
        if self._interrupts_work:
            return HarmLevel.BRIEF_OUTAGE
        return HarmLevel.LOST_RESERVE if self.has_lasting_damage else HarmLevel.NONE

    @property
    def _interrupts_work(self) -> bool:
        if self.method != "screened":
            has_failures = (self.failed.value or 0) > MAX_NEGLIGIBLE_FAILURES
            return has_failures or self.disconnected_s is not None
        return self.is_tested and (self.screening is None or self.screening.requests_at_risk > 0)

    @property
    def ranked_failures(self) -> float:
        """`known_failures`, or the worst case of a row in doubt."""
        return self.worst_case_failures or self.known_failures

    @property
    def known_failures(self) -> float:
        """`projected_failures`, but below all others for a cold start whose outage ends."""
        is_lasting = self.is_ongoing or self.has_lasting_damage
        return self.projected_failures if is_lasting or self.kind != "cold_start" else -1.0

    def agrees_with(self, other: FailureImpact) -> bool:
        """Return whether another row of the same event has the same ending and a similar loss."""
        is_similar = are_losses_similar(self.projected_failures, other.projected_failures)
        return is_similar and self.is_ongoing == other.is_ongoing

    @property
    def severity(self) -> tuple[bool, float, int, float]:
        """A sort key that grows with what clients lose. Lost data comes first."""
        loss = self.ranked_failures
        return bool(self.lost_data), loss, -self.harm.rank, self.disconnected_s or 0.0

    @property
    def known_severity(self) -> tuple[bool, float, int, float]:
        """The same without the worst case of a doubt."""
        has_lost_data, _, harm, disconnected_s = self.severity
        return has_lost_data, self.known_failures, harm, disconnected_s
