"""The cause of a failure, an outage or a capacity limit."""

from __future__ import annotations

from enum import StrEnum, auto

from pydantic import BaseModel, ConfigDict, Field, SerializationInfo, field_serializer

from netsim.core.messages import Message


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
    NO_SUITABLE_NODE = auto()
    PORT_TAKEN = auto()
    NO_ADDRESS = auto()
    NO_IMAGE = auto()
    UNHEALTHY = auto()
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
