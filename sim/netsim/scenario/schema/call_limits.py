"""The limits that a caller, such as a proxy or a pooler, puts on its own calls."""

from typing import Annotated, Any, ClassVar, Self

from pydantic import field_validator, model_validator

from netsim.scenario.schema.effects import Effect, declare_key
from netsim.scenario.schema.types import (
    PER_SECOND_PATTERN,
    DurationPs,
    NonEmptyText,
    PositiveDurationPs,
    RatePerSecond,
    SchemaModel,
    build_string_json_schema,
    choice,
    make_integer_range_parser,
    make_schema_error,
)

#: The longest queue, which is more than ever wait at once.
UNLIMITED_QUEUE = 10**9
#: The largest `concurrency` or `burst`.
MAX_CALLS = 10**6
_SOURCE_DESCRIPTION = (
    "`source` counts each address from which the calling task gets requests. Behind the routing "
    "mesh or a VIP, that is one address for each node, because of SNAT."
)
_ZONE_DESCRIPTION = (
    "A task's calls share one limit if all its keys are equal, including this name. Default: the "
    "name of the called service."
)


class ConcurrencyLimit(SchemaModel):
    """A limit on the calls in progress. Further calls wait in a FIFO queue or are rejected."""

    concurrency: Annotated[int, make_integer_range_parser(1, MAX_CALLS)] = declare_key(
        Effect.STEADY, description="Maximum number of calls in progress."
    )
    queue: Annotated[int, make_integer_range_parser(0, UNLIMITED_QUEUE)] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Maximum number of waiting calls. Default: 0, or no limit if `queue_timeout` "
        "is set.",
    )
    queue_timeout: PositiveDurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Time after which a waiting call is rejected. The call's `timeout` starts "
        "when it leaves the queue. Default: no limit.",
    )
    per: Annotated[str, choice("task", "backend", "source")] = declare_key(
        Effect.STEADY,
        default="task",
        description="What `concurrency` applies to within each calling task. `task` counts all "
        "calls. `backend` counts each address in `discovery`, with one queue for all; a VIP is "
        f"one address. {_SOURCE_DESCRIPTION}",
    )
    hold: Annotated[str, choice("request", "connection")] = declare_key(
        Effect.STEADY,
        default="request",
        description="How long a place is held: for one `request` and its retries, or until the "
        "caller's own client closes its `connection`, as in PgBouncer's session mode.",
    )
    zone: NonEmptyText | None = declare_key(
        Effect.STEADY, default=None, description=_ZONE_DESCRIPTION
    )

    kind: ClassVar[str] = "concurrency_limit"
    key: ClassVar[str] = "limit"
    expected_description = "a limit such as {concurrency: 20, queue: 100, queue_timeout: 1s}"

    @model_validator(mode="after")
    def _check_hold(self) -> Self:
        if self.hold == "connection" and self.per == "backend":
            text = '"hold: connection" cannot be combined with "per: backend"'
            raise make_schema_error("BAD_VALUE", text, help='use "per: task"', at=("hold",))
        return self

    @property
    def size(self) -> float:
        """The calls that may be in progress."""
        return self.concurrency

    @property
    def max_waiting(self) -> int:
        """The most calls that can wait for a place."""
        if self.queue is not None:
            return self.queue
        return UNLIMITED_QUEUE if self.queue_timeout else 0


class TokenBucket(SchemaModel):
    """The base of the rate limits."""

    rate: RatePerSecond = declare_key(
        Effect.STEADY,
        description="Rate at which the bucket is refilled. A rate alone is the short form.",
    )

    expected_description = "a rate limit such as {rate: 20/s, burst: 10}"
    short_form_json_schema = build_string_json_schema(PER_SECOND_PATTERN)

    @classmethod
    def expand_short_form(cls, value: Any) -> Any:
        """Expand a rate such as `100/s` to `{rate: 100/s}`."""
        return {"rate": value} if isinstance(value, str) else value

    @field_validator("rate")
    @classmethod
    def _require_positive_rate(cls, rate: float) -> float:
        if rate <= 0:
            raise make_schema_error("OUT_OF_RANGE", expected="a rate above 0/s")
        return rate


class RateLimit(TokenBucket):
    """A token bucket. Each call takes one token, and is rejected if it gets none in time."""

    burst: Annotated[int, make_integer_range_parser(1, MAX_CALLS)] = declare_key(
        Effect.STEADY,
        default=1,
        description="Size of the bucket: the most calls that pass at the same instant.",
    )
    max_delay: DurationPs = declare_key(
        Effect.STEADY,
        default=0,
        description="Longest wait for a token. A call that would wait longer is rejected at once.",
    )
    per: Annotated[str, choice("task", "source")] = declare_key(
        Effect.STEADY,
        default="task",
        description="What has a bucket within each calling task. `task` counts all calls. "
        + _SOURCE_DESCRIPTION,
    )
    zone: NonEmptyText | None = declare_key(
        Effect.STEADY, default=None, description=_ZONE_DESCRIPTION
    )

    kind: ClassVar[str] = "rate_limit"
    key: ClassVar[str] = "rate_limit"

    @property
    def size(self) -> float:
        """The calls that may pass per second."""
        return self.rate


CallLimit = ConcurrencyLimit | RateLimit
