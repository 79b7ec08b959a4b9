"""How a client opens, shares, checks and replaces its TCP connections."""

from dataclasses import dataclass, replace
from typing import Annotated, Any

from pydantic import Field

from netsim.core.time_units import PS_PER_S
from netsim.scenario.schema.distributions import ZERO_DURATION, RandomDuration
from netsim.scenario.schema.types import (
    InputForm,
    ParsedFromInputForm,
    PositiveDurationPs,
    SchemaModel,
    StrictBoolean,
    ZeroToOneFraction,
    choice,
    make_integer_range_parser,
    make_number_range_parser,
    make_schema_error,
)

#: The supported TCP congestion control algorithms. The first is the default.
TCP_CONGESTION_ALGORITHMS = ("cubic", "reno", "bbr")
#: The keys of `connection` that have no meaning for a channel, which owns its connections.
_POOL_ONLY_KEYS = frozenset({"min_size", "order", "on_error", "detect_close"})
#: MIN_CONNECT_TIMEOUT in https://github.com/grpc/grpc/blob/master/doc/connection-backoff.md.
_CHANNEL_CONNECT_TIMEOUT_PS = 20 * PS_PER_S


class KeepaliveSpec(SchemaModel):
    """Probes with which a client detects that the other end of a connection is gone."""

    interval: PositiveDurationPs = Field(description="Time from a reply to the next probe.")
    timeout: PositiveDurationPs = Field(
        default=20 * PS_PER_S,
        description="Time without a reply after which the client closes the connection.",
    )
    tcp: StrictBoolean = Field(
        default=False,
        description="Use TCP keepalive instead of the protocol's own ping. It probes only an idle "
        "connection, so it does not help while sent data is unacknowledged.",
    )

    expected_description = "a keepalive such as {interval: 10s, timeout: 5s}"


class ReconnectSpec(SchemaModel):
    """When a client reconnects after it has lost a connection. The defaults are gRPC's."""

    delay: RandomDuration = Field(
        default=ZERO_DURATION, description="Time from the loss to the first attempt to connect."
    )
    backoff: PositiveDurationPs = Field(
        default=PS_PER_S, description="Wait after the first failed attempt."
    )
    multiplier: Annotated[float, make_number_range_parser(1, 100)] = Field(
        default=1.6, description="Factor by which the wait grows with each failed attempt."
    )
    max_backoff: PositiveDurationPs = Field(
        default=120 * PS_PER_S, description="Longest wait. It is applied after the jitter."
    )
    jitter: ZeroToOneFraction = Field(
        default=0.2, description="Largest random change of a wait, in either direction."
    )
    offline_queue: StrictBoolean = Field(
        default=False,
        description="Hold requests until a connection is ready, as ioredis does and gRPC with "
        "`wait_for_ready`. If false, requests fail at once after an attempt to connect has failed.",
    )

    expected_description = "a reconnection policy such as {backoff: 1s, max_backoff: 30s}"


class PoolForm(InputForm):
    """How a client uses TCP connections: `new` for one per request, or a keep-alive pool."""

    pool: Annotated[int, make_integer_range_parser(1, 1_000_000)] = Field(
        default=1,
        description="Maximum number of keep-alive connections. A call opens them on demand. A "
        "workload stands for many clients and uses all of them in turn, unless it sets `max_idle`.",
    )
    max_idle: Annotated[int, make_integer_range_parser(0, 1_000_000)] | None = Field(
        default=None,
        description="Maximum number of idle connections that the pool keeps, as with Go's "
        "`SetMaxIdleConns`. Further connections are closed after use. It has no effect with "
        "`streams`. Default: `pool`.",
    )
    requests: Annotated[int, make_integer_range_parser(1, 10**9)] | None = Field(
        default=None,
        description="Close a connection after this number of requests. Default: no limit.",
    )
    idle: PositiveDurationPs | None = Field(
        default=None,
        description="Close a connection after it has been idle for this time. Default: never.",
    )
    tls: StrictBoolean = Field(
        default=False, description="Use TLS 1.3, which adds a round trip and CPU time."
    )
    congestion: Annotated[str, choice(*TCP_CONGESTION_ALGORITHMS)] = Field(
        default="cubic",
        description="TCP congestion control at both ends (`net.ipv4.tcp_congestion_control`).",
    )

    min_size: Annotated[int, make_integer_range_parser(0, 1_000_000)] = Field(
        default=0,
        description="Number of connections that a pool opens before it reuses one.",
    )
    order: Annotated[str, choice("fifo", "lifo")] = Field(
        default="fifo",
        description="Which idle connection a pool lends: the one that has been idle longest "
        "(`fifo`) or the one that was used last (`lifo`).",
    )
    on_error: Annotated[str, choice("discard_one", "discard_all")] = Field(
        default="discard_one",
        description="What a pool discards when a connection fails: that connection, or all of "
        "them, as SQLAlchemy does.",
    )
    detect_close: Annotated[str, choice("idle", "on_use")] = Field(
        default="idle",
        description="When a pool notices that the server has closed a connection: while it is "
        "`idle`, or `on_use`, which fails one request for each closed connection.",
    )
    streams: Annotated[int, make_integer_range_parser(1, 10**9)] = Field(
        default=1,
        description="Number of requests that share one connection at a time, as with HTTP/2's "
        "`SETTINGS_MAX_CONCURRENT_STREAMS`. Further requests wait at the client.",
    )
    balance: Annotated[str, choice("pick_first", "round_robin")] = Field(
        default="pick_first",
        description="Connect to one of the name's addresses (`pick_first`), or to each of them and "
        "use them in turn (`round_robin`), regardless of `pool`. A VIP is one address, so "
        "`round_robin` needs `to: tasks.NAME` or `endpoint_mode: dnsrr`.",
    )
    max_age: PositiveDurationPs | None = Field(
        default=None,
        description="Replace a connection of this age when its requests have finished, as gRPC's "
        "`max_connection_age` and SQLAlchemy's `pool_recycle` do. Default: never.",
    )
    on_timeout: Annotated[str, choice("close", "keep")] | None = Field(
        default=None,
        description="Whether a request's `timeout` closes its connection. With `keep`, later "
        "requests use the same connection even if its server is gone. Default: `keep` with "
        "several `streams`, otherwise `close`.",
    )
    timeout_from: Annotated[str, choice("start", "send")] = Field(
        default="start",
        description="When a request's `timeout` begins: at its `start`, like a gRPC deadline, or "
        "only when it has a connection to `send` on, like a socket's read timeout.",
    )
    on_promotion: Annotated[str, choice("drain", "close", "keep")] = Field(
        default="drain",
        description="What a client does with its connections when a replica set promotes another "
        "member. `drain` closes the idle ones and those that requests share. `close` closes all "
        "of them when the set announces the promotion. `keep` uses each one until it fails.",
    )
    keepalive: KeepaliveSpec | None = Field(
        default=None, description="Probe open connections. Default: no probes."
    )
    user_timeout: PositiveDurationPs | None = Field(
        default=None,
        description="Close a connection whose data or SYN stays unacknowledged for this time "
        "(`TCP_USER_TIMEOUT`). Default: the kernel gives up after about 15 minutes.",
    )
    reconnect: ReconnectSpec | None = Field(
        default=None,
        description="Reconnect in the background, with backoff. Default: gRPC's policy if "
        "`streams`, `balance` or `on_timeout: keep` is used. Otherwise each request connects.",
    )

    short_form_json_schema = {"enum": ["new"]}
    expected_description = '"new" or a connection pool such as {pool: 200}'

    @classmethod
    def expand_short_form(cls, value: Any) -> Any:
        """Expand the shorthand `connection: new` to `{requests: 1}`, one request per connection."""
        if value == "new":
            return {"requests": 1}
        if not isinstance(value, dict) or set(value) == {"new"}:
            code = "BAD_VALUE" if isinstance(value, (str, dict)) else "WRONG_TYPE"
            raise make_schema_error(code, expected=cls.expected_description)
        return value

    def resolve(self) -> "ConnectionPolicy":
        """Convert the settings to a `ConnectionPolicy`. Connections are reused if `pool` is set."""
        given = {key for key in self.model_fields_set if getattr(self, key) is not None}
        default_on_timeout = "keep" if self.streams > 1 else "close"
        policy = ConnectionPolicy("pool", **dict(self))
        policy = replace(policy, on_timeout=self.on_timeout or default_on_timeout)
        misplaced = sorted(given & _POOL_ONLY_KEYS)
        if policy.is_channel:
            if misplaced:
                text = f'"{misplaced[0]}" applies only to a pool with one request per connection'
                help = (
                    'remove it, or remove "streams", "balance", "reconnect" and "on_timeout: keep"'
                )
                raise make_schema_error("BAD_VALUE", text, help=help, at=(misplaced[0],))
            return policy
        if "pool" in given:
            return policy
        if misplaced := misplaced or sorted(given & {"max_idle", "max_age"}):
            text = f'the key "{misplaced[0]}" requires a connection pool'
            help = 'add the size of the pool, such as "pool: 100"'
            raise make_schema_error("BAD_VALUE", text, help=help, at=(misplaced[0],))
        return replace(policy, kind="new", requests=1)


@dataclass(frozen=True, slots=True)
class ConnectionPolicy:
    """How a client opens and reuses TCP connections.

    Attributes:
        kind: "new" for one connection per request, or "pool" for keep-alive connections.
        pool: The maximum number of connections in the pool.
        requests: The number of requests after which a connection is closed; None for no limit.
        idle: The idle timeout in picoseconds; None for no timeout.
        tls: Whether connections use TLS 1.3.
        congestion: One of `TCP_CONGESTION_ALGORITHMS`.
        max_idle: The maximum number of idle connections that are kept; None to keep all.

    The remaining attributes are the keys of `PoolForm`, with durations in picoseconds.
    """

    kind: str = "new"
    pool: int = 1
    requests: int | None = 1
    idle: int | None = None
    tls: bool = False
    congestion: str = "cubic"
    max_idle: int | None = None
    min_size: int = 0
    order: str = "fifo"
    on_error: str = "discard_one"
    detect_close: str = "idle"
    streams: int = 1
    balance: str = "pick_first"
    max_age: int | None = None
    on_timeout: str = "close"
    timeout_from: str = "start"
    on_promotion: str = "drain"
    keepalive: KeepaliveSpec | None = None
    user_timeout: int | None = None
    reconnect: ReconnectSpec | None = None

    @property
    def is_channel(self) -> bool:
        """Whether the client opens and keeps its connections independently of any request.

        A gRPC channel works this way. A pool instead lends each connection to one request.
        """
        return (
            self.streams > 1
            or self.balance == "round_robin"
            or self.on_timeout == "keep"
            or self.reconnect is not None
        )

    def choose_connect_timeout_ps(self, request_timeout_ps: int | None) -> int | None:
        """Return the default `connect_timeout` without a client preset, or None for no limit.

        In a pool, a request connects for itself, so its timeout ends the attempt. A channel
        connects in the background and needs a limit of its own.
        """
        if not self.is_channel:
            return None
        closing_timeout_ps = request_timeout_ps if self.on_timeout == "close" else None
        return closing_timeout_ps or _CHANNEL_CONNECT_TIMEOUT_PS

    @property
    def needs_connection_manager(self) -> bool:
        """Whether the client checks or replaces connections, beyond lending them to requests."""
        return (
            self.is_channel
            or self.keepalive is not None
            or self.max_age is not None
            or self.timeout_from == "send"
            or (self.on_error, self.detect_close) != ("discard_one", "idle")
        )

    @property
    def max_kept_connections(self) -> int:
        """The most connections that stay open between requests."""
        if self.kind == "new":
            return 0
        return (
            self.pool if self.max_idle is None or self.is_channel else min(self.pool, self.max_idle)
        )

    @property
    def max_requests_per_connection(self) -> int | None:
        """The most requests that one connection serves, or None without a limit."""
        return self.requests if self.max_kept_connections else 1


ConnectionPolicyField = Annotated[ConnectionPolicy, ParsedFromInputForm(PoolForm)]
