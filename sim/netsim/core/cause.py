"""The cause of a failure, an outage or a capacity limit."""

from __future__ import annotations

from collections.abc import Sequence
from enum import StrEnum, auto
from functools import cache
from typing import Literal, NamedTuple

from pydantic import BaseModel, ConfigDict, Field, SerializationInfo, field_serializer

from netsim.core.data_files import load_data_table
from netsim.core.messages import Message

Trait = Literal[
    "queue",  # Requests have waited behind others for a busy resource.
    "symptom",  # It is no queue, but can also result from an outage elsewhere.
    "reaction",  # It only reacts to a queue.
    "overload",  # It is no queue, but also means that there is too little capacity.
    "uneven",  # It is no queue, but can also result from uneven balancing.
    "hardware",  # The resource is CPU, memory or bandwidth, and not a pool or a timeout.
    "cpu_time",  # The CPU time of the tasks or of their packets decides the limit.
    "table",  # It fills over a time that can be longer than a run.
    "no_utilization",  # The limit shows as failed or slow requests, and not as a busy resource.
    "no_resource",  # No resource stands for it.
    "at_caller",  # Its place is the caller, and not the service that it calls.
    "traffic",  # It concerns the services with the most bytes.
    "transfer",  # It limits the speed of a single transfer.
    "holds_workers",  # Requests that wait for it can tie up the workers of their caller.
    "proportional",  # It fails the same share of the requests at any load.
    "lasting",  # Waiting does not help against it.
    "tasks_run",  # The swarm's tasks can all serve although it persists.
]


class CauseCode(StrEnum):
    """The kinds of cause. `result.json` has the names in lowercase; see docs/causes.md."""

    # Resources and settings that limit the load.
    CPU = auto()
    CPU_CREDITS = auto()
    CPU_LIMIT = auto()
    THREADS = auto()
    MEMORY = auto()
    LINK = auto()
    BUFFER = auto()
    BURST_CREDIT = auto()
    RECEIVE_QUEUE = auto()
    OPEN_FILES = auto()
    CONNECTIONS = auto()
    CONNTRACK = auto()
    PORTS = auto()
    GATEWAY_PORTS = auto()
    GATEWAY_TIMEOUT = auto()
    FIREWALL_TIMEOUT = auto()
    IPSEC_PACKETS = auto()
    BACKLOG = auto()
    WORKERS = auto()
    CLIENT_POOL = auto()
    HEALTH_CHECK = auto()
    MTU = auto()
    DNS = auto()
    IPVS_TIMEOUT = auto()
    TIMEOUT = auto()
    BLOCKED = auto()
    ENGINE_DEFECT = auto()
    WAN_LATENCY = auto()
    SLOW_START = auto()
    TCP_BUFFERS = auto()
    FLOW_RATE = auto()
    CLIENT_LINK = auto()
    CLIENT_RTT = auto()
    ROUND_TRIPS = auto()
    USERLAND_PROXY = auto()
    ENCRYPTION = auto()
    VIRTUAL_NETWORK = auto()
    SERVICE_TIME = auto()
    EXTERNAL = auto()
    IMBALANCE = auto()

    # Why tasks or nodes are missing.
    NO_MAJORITY = auto()
    SLOW_WRITES = auto()
    NO_SUITABLE_NODE = auto()
    PORT_TAKEN = auto()
    NO_ADDRESS = auto()
    NO_IMAGE = auto()
    UNHEALTHY = auto()
    MISSING_DEPENDENCY = auto()
    REQUEST_LIMIT = auto()
    EXIT_CODE = auto()
    RESTART_POLICY = auto()
    DOCKERD = auto()
    REJOIN_FAILED = auto()
    PERMANENT_FAULT = auto()
    RUN_ENDED = auto()

    # Why requests fail during or after an event.
    NOT_READY = auto()
    SINGLE_REPLICA = auto()
    TASK_STOPPED = auto()
    GRACE_PERIOD = auto()
    DAEMON_STOP = auto()
    UNDETECTED_NODE = auto()
    STALE_BACKENDS = auto()
    DEAD_CONNECTION = auto()
    RETRY_STORM = auto()
    OVERLOAD = auto()
    UNSERVED = auto()
    LOW_THROUGHPUT = auto()
    HIGH_LATENCY = auto()
    THRESHOLD = auto()
    NO_BACKEND = auto()
    NO_ENTRY_NODE = auto()
    LINK_DOWN = auto()
    PARTITION = auto()
    MISSING_ENTRY = auto()
    PACKET_LOSS = auto()
    CONNECTION_RESET = auto()
    RECONNECT_BACKOFF = auto()
    PORT_REUSE = auto()
    QUEUE_FULL = auto()
    RATE_LIMIT = auto()
    CONCURRENCY_LIMIT = auto()
    DEGRADED_TASK = auto()
    UNEXPLAINED = auto()

    # Replica sets.
    FAILOVER = auto()
    MEMBER_LOST = auto()
    NO_PRIMARY = auto()
    DATA_LOST = auto()
    TWO_COPIES = auto()

    # Jobs and sessions.
    JOBS_LOST = auto()
    STALLED_CONSUMER = auto()
    SLOW_REDELIVERY = auto()
    SESSIONS_CLOSED = auto()
    SESSIONS_DOWN = auto()
    DEAD_SESSIONS = auto()
    RECONNECT_STORM = auto()

    # Overlays with a cluster store.
    UNREACHABLE = auto()
    STAYS_EXITED = auto()
    STALE_ENDPOINTS = auto()
    OLD_ADDRESS = auto()


class CauseKind(NamedTuple):
    """A row of `data/causes.yaml`.

    Attributes:
        order: Its position. Of two limits, the earlier one can be the cause of the later one.
        traits: What it has in common with other causes.
        proposals: The most promising first. Each is a function in `analysis.recommend.proposals`,
            or the row change.NAME of `data/changes.yaml`.
        reason: The message that explains why no change is safe and helps.
        findings: The codes of the findings that predict it without a simulation.
        outcome: How an event ends that leaves it behind, if that has a special name.
        sysctl: For a kernel table, the setting for its size.
        stages: For a cost of Docker's networking, the stages that it adds to those of the host.
    """

    order: int = -1
    traits: Sequence[Trait] = ()
    proposals: Sequence[str] = ()
    reason: str = ""
    findings: Sequence[str] = ()
    outcome: str = ""
    sysctl: str = ""
    stages: Sequence[str] = ()


@cache
def load_cause_kinds() -> dict[str, CauseKind]:
    """Return the row of each `CauseCode`, and of some codes that only select proposals."""
    rows = load_data_table("causes.yaml")
    return {code: CauseKind(order, **rows[code]) for order, code in enumerate(rows)}


def get_cause_kind(code: str | None) -> CauseKind:
    """Return the row of a cause, or an empty one if there is none."""
    return load_cause_kinds().get(code or "", CauseKind())


def has_trait(code: str | None, *traits: Trait) -> bool:
    """Return whether a cause has at least one of some traits."""
    return any(trait in traits for trait in get_cause_kind(code).traits)


class Cause(BaseModel):
    """Why something failed or what limits the load.

    Causes are hashable, and equal if their code, location and message are equal.
    """

    model_config = ConfigDict(frozen=True, extra="forbid")

    code: CauseCode = Field(description="The kind of cause, such as cpu or no_majority.")
    where: str = Field(
        description="The service, workload, network, node or node group concerned, or managers."
    )
    link: str | None = Field(default=None, description="The link that the explanation names.")
    share: float | None = Field(
        default=None,
        description="The fraction of the failed requests that it explains. Null for other causes.",
    )
    message: Message = Field(description="The explanation, as a code with parameters.")
    text: str = Field(
        default="",
        description="The explanation in English. The wording can change between releases.",
    )

    @field_serializer("text")
    def _render_text(self, text: str, info: SerializationInfo) -> str:
        """Fill in the English text during serialization, if the context provides a renderer."""
        return info.context(self.message) if callable(info.context) else text

    def __hash__(self) -> int:
        """Hash the code, the location and the message."""
        return hash((self.code, self.where, self.message))

    def __eq__(self, other: object) -> bool:
        """Compare the code, the location and the message."""
        return isinstance(other, Cause) and (self.code, self.where, self.message) == (
            other.code,
            other.where,
            other.message,
        )
