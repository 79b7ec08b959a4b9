"""The `failovers` and `timeline` sections: how the cluster reacted to faults and operations."""

from __future__ import annotations

from netsim.core.messages import Message
from netsim.core.stats.intervals import RoundedFloat
from netsim.results.schema.base import ResultModel, SampledEstimate
from netsim.results.schema.causes import ExplainedEvent
from netsim.results.schema.other_work import OtherWork
from netsim.results.schema.outcome import RecoveryState


class JointFailures(ResultModel):
    """The failed requests of an event that also needed another one."""

    fault: str
    """The name of the other event."""
    at_s: float
    """Its time."""
    failed_requests: RoundedFloat
    """Their number per run. The other event does not count them."""


class FailurePeriod(ResultModel):
    """When the failed requests of an event were sent, as means over the runs."""

    during: RoundedFloat
    """Those sent while the fault lasted, or else until the swarm had settled."""
    after: RoundedFloat
    """Those sent later."""
    event_s: RoundedFloat | None
    """The length of the first period. Null if it outlasted a run."""
    span_s: RoundedFloat
    """The time from the first to the last, however few failed in between."""


class FailoverMetrics(OtherWork, ExplainedEvent):
    """The recovery from one fault or operation. Milestones are in seconds after `at_s`."""

    fault: str
    """The name of the event for display, such as `crash worker-3`."""
    kind: str = ""
    """The scenario key of the fault or operation, such as `crash`."""
    target: str = ""
    """What the event was aimed at. A label that selects one node is replaced by that node."""
    detail: str = ""
    """What the name adds to the target, such as `to 6` in `scale web to 6`."""
    nodes: tuple[str, ...] = ()
    """The nodes that the event took down or drained in the first run."""
    services: tuple[str, ...] = ()
    """The services whose tasks it ended or changed in the first run."""
    at_s: float
    """The time of the event."""
    exit_detected_s: SampledEstimate
    """The time until the agent noticed that a container had exited."""
    gossip_removed_s: SampledEstimate
    """The time until all nodes had removed the lost tasks from load balancing."""
    node_down_s: SampledEstimate
    """The time until the managers marked the node as Down."""
    leader_elected_s: SampledEstimate
    """The time until a new Raft leader was elected."""
    replaced_s: SampledEstimate
    """The time until the replacement tasks were running."""
    recovered_s: SampledEstimate
    """The time until the cluster had fully recovered and its clients were served again."""
    node_back_s: SampledEstimate
    """The time until the node was Ready again."""
    takeover_s: SampledEstimate | None = None
    """The time until another node received the traffic of the VRRP address. Null without VRRP."""
    promoted_s: SampledEstimate | None = None
    """The time until a replica set had a new primary. Null without replica sets."""
    outcome: RecoveryState | None
    """The worst state at the end of any run. `degraded` means that all tasks run, but clients are
    not served as before, the cluster lost redundancy or an update was rolled back.
    `not_recovered` means that tasks are missing, or that most requests are unserved a minute or
    more after all tasks run or under a fault that never ends.
    Null if recovery was still in progress."""
    ends_within_s: RoundedFloat | None = None
    """If requests still fail at the end of a run, and a timer such as that of a DNS cache will end
    that: how long after the event it does at the latest."""
    rolled_back: bool = False
    """Whether the event is an update that failed and was rolled back in any run."""
    superseded: bool = False
    """Whether, in any run, a later command replaced this update or scaling before it was done."""
    failed_requests: RoundedFloat
    """The number of requests per run that failed because of the event, minus those expected at
    the earlier error rate. It includes requests that never get a response, and those that blocked
    users of a closed loop did not send. A failure whose cause leads to no event counts toward the
    latest one before it."""
    failure_period: FailurePeriod | None = None
    """When they were sent. Null if there are none."""
    joint_failures: tuple[JointFailures, ...] = ()
    """Those of them that also needed another event, as when each took some tasks of a service."""
    total_failures: int
    """All failed requests that started between this event and the next, summed over all runs."""
    outage_s: SampledEstimate
    """The longest outage of requests, asynchronous calls or jobs that the event caused."""
    error_budget_min: SampledEstimate
    """The error budget used by the worst-hit workload, in minutes of complete outage."""
    removed_by_node_s: dict[str, RoundedFloat]
    """First run only: when each node removed the lost tasks from load balancing, earliest first.
    At most 100 evenly spaced nodes are listed."""


class TimelineEvent(ResultModel):
    """An event in the control plane during the first run."""

    t_s: float
    """The time since the end of the warm-up."""
    what: str
    """The kind of event, such as `fault`, `node down` or `running`."""
    who: str
    """The node, task or service that the event is about."""
    detail: Message | None
    """Further information, if there is any."""
