"""The failed requests of one run, by cause and time."""

from __future__ import annotations

from enum import Enum, auto
from typing import NamedTuple

from netsim.core.cause import Cause, has_trait
from netsim.core.messages import Message, message
from netsim.results.schema.causes import SampleRequest


class Mechanism(Enum):
    """How a cause failed requests, for the causes that can do so in several ways."""

    # What kept sending requests to a lost node.
    SWARM_ROUTING = auto()
    CALLER_ROUTING = auto()
    BALANCER = auto()
    UNCHECKED_BALANCER = auto()
    KEPT_ALIVE = auto()
    FLOATING_ADDRESS = auto()
    NODE_ON_PATH = auto()
    # What kept a caller from the running tasks.
    STALE_DNS = auto()
    STALE_TASK_LIST = auto()
    RECONNECT_BACKOFF = auto()
    DEAD_CONNECTION = auto()
    OLD_PRIMARY = auto()
    HUNG_CALLS = auto()
    # Why a node was short of CPU time, other than its own load.
    FROZEN = auto()
    CPU_STEAL = auto()
    # The missing overlay entry was that for the caller, on the server's node.
    NO_WAY_BACK = auto()
    # The less common forms of `link`, `timeout`, `dns`, `connection_reset` and `task_stopped`.
    LINK_DELAY = auto()
    SLOW_NETWORK = auto()
    RESOLVER_LIMIT = auto()
    IPVS_EXPIRED = auto()
    CALLER_EXITED = auto()


def describe_lost_node(mechanism: Mechanism | None, node: str) -> Message:
    """Return why Swarm or a load balancer sent requests to a lost node."""
    match mechanism:
        case Mechanism.BALANCER | Mechanism.UNCHECKED_BALANCER:
            has_check = mechanism is Mechanism.BALANCER
            return message("impact.external_balancer", node=node, has_check=has_check)
        case Mechanism.KEPT_ALIVE:
            return message("impact.kept_alive", node=node)
        case Mechanism.FLOATING_ADDRESS:
            return message("impact.floating_address", node=node)
        case Mechanism.NODE_ON_PATH:
            return message("impact.node_on_path", node=node)
    return message("impact.undetected_node", node=node)


class FailedRequests(NamedTuple):
    """The requests of one workload that failed or stalled for the same reason.

    Attributes:
        workload: The name of the workload.
        cause: The root cause.
        queue: The workers or the pool for which they waited while that reason held others up.
        is_optional: Whether that reason is behind an optional call, so `queue` is what failed them.
        counts: By outage bucket: the failed requests, and then the columns of
            `WorkloadRecord.stalls_by_outage_bucket`. Empty buckets are left out.
        samples: One of the requests after each fault or operation.
        client_setting: If a caller lagged behind the swarm, the scenario key that controls that.
        timer_ps: The longest that the caller's own timer lets it lag, or 0 if it has none.
        from_warmup: Those that began in the warm-up and failed after the first event. They are not
            in `counts`.
        is_per_connection: Whether they found a kept connection of a call dead, or replaced it.
            That happens once for each connection, whatever the load is.
        ejects_task: Whether a passive check keeps later calls from the task that failed them.
        mechanism: How the cause failed them. None for its usual way.
        is_at_node: Whether the cause is at one node or link, so that others can have it too.
        is_backlog: Whether they waited behind the requests that the cause had held up earlier.
        events: The index in `RunRecord.failovers` of the event that caused them, and that of a
            second one if it took both. Empty if the cause leads to none, or the run has only one.
        abandoned_at: The service that was busy with requests whose clients had left, or "".
        silent_callees: The services from which some of them got nothing on an open connection.
        unanswered_callees: Those from which some got nothing, even while they tried to connect.
    """

    workload: str
    cause: Cause
    queue: Message | None
    counts: dict[int, list[int]]
    samples: tuple[SampleRequest, ...]
    client_setting: str | None = None
    is_per_connection: bool = False
    mechanism: Mechanism | None = None
    is_at_node: bool = False
    is_backlog: bool = False
    events: tuple[int, ...] = ()
    abandoned_at: str = ""
    ejects_task: bool = False
    silent_callees: tuple[str, ...] = ()
    unanswered_callees: tuple[str, ...] = ()
    timer_ps: int = 0
    from_warmup: int = 0
    is_optional: bool = False

    @property
    def grows_with_load(self) -> bool:
        """Whether the same share of the requests would fail in this way at any load."""
        is_limited = self.is_per_connection or self.ejects_task
        return has_trait(self.cause.code, "proportional") and not is_limited
