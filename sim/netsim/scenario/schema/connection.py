"""How a client opens, shares, checks and replaces its TCP connections."""

from typing import Annotated, Any, Literal, Self

from netsim.core.time_units import PS_PER_S
from netsim.scenario.schema.distributions import ZERO_DURATION, RandomDuration
from netsim.scenario.schema.effects import Effect, declare_key
from netsim.scenario.schema.types import (
    DurationPs,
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
#: The values of `order`, as the data plane's `POOL_ORDER_*` constants number them.
POOL_ORDERS = ("fifo", "lifo", "first_free")
#: The values of `member`.
MEMBER_CHOICES = ("primary", "sentinel", "first", "next", "random", "each")
#: The keys of `connection` that have no meaning for a channel, which owns its connections.
_POOL_ONLY_KEYS = (
    "detect_close",
    "min_size",
    "new_share",
    "on_error",
    "order",
    "pool_timeout",
    "reuse_interval",
)
#: The keys that have no meaning if each request opens its own connection.
_REUSE_KEYS = (*_POOL_ONLY_KEYS, "idle", "max_age", "max_idle")
#: At a very low rate, a smaller pool would delay the requests of a random burst.
MIN_SIZED_POOL = 10


class KeepaliveSpec(SchemaModel):
    """Probes with which a client detects that the other end of a connection is gone."""

    interval: PositiveDurationPs = declare_key(
        Effect.STEADY, description="Time from a reply to the next probe."
    )
    timeout: PositiveDurationPs = declare_key(
        Effect.STEADY,
        default=20 * PS_PER_S,
        description="Time without a reply after which the client closes the connection.",
    )
    tcp: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="Use TCP keepalive instead of the protocol's own ping. It probes only an idle "
        "connection, so it does not help while sent data is unacknowledged.",
    )

    expected_description = "a keepalive such as {interval: 10s, timeout: 5s}"


class ReconnectSpec(SchemaModel):
    """When a client reconnects after it has lost a connection. The defaults are gRPC's."""

    delay: RandomDuration = declare_key(
        Effect.STEADY,
        default=ZERO_DURATION,
        description="Time from the loss to the first attempt to connect.",
    )
    backoff: PositiveDurationPs = declare_key(
        Effect.STEADY, default=PS_PER_S, description="Wait after the first failed attempt."
    )
    multiplier: Annotated[float, make_number_range_parser(1, 100)] = declare_key(
        Effect.STEADY,
        default=1.6,
        description="Factor by which the wait grows with each failed attempt.",
    )
    max_backoff: PositiveDurationPs = declare_key(
        Effect.STEADY,
        default=120 * PS_PER_S,
        description="Longest wait. It is applied after the jitter.",
    )
    jitter: ZeroToOneFraction = declare_key(
        Effect.STEADY,
        default=0.2,
        description="Largest random change of a wait, in either direction.",
    )
    offline_queue: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="Hold requests until a connection is ready, as ioredis does and gRPC with "
        "`wait_for_ready`. If false, requests fail at once after an attempt to connect has failed.",
    )

    expected_description = "a reconnection policy such as {backoff: 1s, max_backoff: 30s}"


class ConnectionPolicy(SchemaModel):
    """How a client uses TCP connections: `new` for one per request, or a keep-alive pool."""

    pool: Annotated[int, make_integer_range_parser(1, 1_000_000)] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Maximum number of keep-alive connections. A call opens them on demand. A "
        "workload stands for many clients and uses all of them in turn, unless it sets `max_idle`. "
        "Default: 64 for a call, no pool for a workload or with `requests: 1`, and 1 for a channel "
        "(see `reconnect`).",
    )
    processes: Annotated[int, make_integer_range_parser(1, 100_000)] = declare_key(
        Effect.STEADY,
        default=1,
        description="Number of the calling task's processes, whose connections `pool` adds up. "
        "Each looks up the target of its channel itself. Default: those of a task with "
        "`work.forks`, by which the sizes of a `client` are then multiplied.",
    )
    reuse_interval: PositiveDurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Size the pool of a workload by its peak `rate`, also with `--load`, so that "
        f"each connection is used this often. It gets at least {MIN_SIZED_POOL} connections. "
        "`pool` takes precedence.",
    )
    max_pool: Annotated[int, make_integer_range_parser(1, 1_000_000)] = declare_key(
        Effect.STEADY, default=10_000, description="Largest pool that `reuse_interval` can give."
    )
    pool_timeout: DurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Longest wait for a connection of a full pool, as with SQLAlchemy's "
        "`pool_timeout`. With `0s`, a request fails at once. Only `retry_on: any` retries it. "
        "Default: no separate limit.",
    )
    new_share: ZeroToOneFraction = declare_key(
        Effect.STEADY,
        default=0.0,
        description="Share of the pool that stands for clients without keep-alive, which open a "
        "new connection for each request.",
    )
    max_idle: Annotated[int, make_integer_range_parser(0, 1_000_000)] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Maximum number of idle connections that the pool keeps, as with Go's "
        "`SetMaxIdleConns`. Further connections are closed after use. It has no effect with "
        "`streams`. Default: `pool`.",
    )
    requests: Annotated[int, make_integer_range_parser(1, 10**9)] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Close a connection after this number of requests. Default: no limit.",
    )
    idle: PositiveDurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Close a connection after it has been idle for this time. Default: never.",
    )
    tls: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="Use TLS 1.3, which adds a round trip and CPU time.",
    )
    congestion: Annotated[str, choice(*TCP_CONGESTION_ALGORITHMS)] = declare_key(
        Effect.STEADY,
        default="cubic",
        description="TCP congestion control at both ends (`net.ipv4.tcp_congestion_control`).",
    )

    min_size: Annotated[int, make_integer_range_parser(0, 1_000_000)] = declare_key(
        Effect.STEADY,
        default=0,
        description="Number of connections that a pool opens before it reuses one.",
    )
    order: Annotated[str, choice(*POOL_ORDERS)] = declare_key(
        Effect.STEADY,
        default="fifo",
        description="Which idle connection a pool lends: the one that has been idle longest "
        "(`fifo`), the one that was used last (`lifo`), or the first one in a fixed order "
        "(`first_free`).",
    )
    on_error: Annotated[str, choice("discard_one", "discard_all")] = declare_key(
        Effect.STEADY,
        default="discard_one",
        description="What a pool discards when a connection fails: that connection, or all of "
        "them, as SQLAlchemy does.",
    )
    detect_close: Annotated[str, choice("idle", "on_use")] = declare_key(
        Effect.STEADY,
        default="idle",
        description="When a pool notices that the server has closed a connection: while it is "
        "`idle`, or `on_use`, which fails one request for each closed connection.",
    )
    streams: Annotated[int, make_integer_range_parser(1, 10**9)] = declare_key(
        Effect.STEADY,
        default=1,
        description="Number of requests that share one connection at a time, as with HTTP/2's "
        "`SETTINGS_MAX_CONCURRENT_STREAMS`. Further requests wait at the client.",
    )
    balance: Annotated[str, choice("pick_first", "round_robin")] = declare_key(
        Effect.STEADY,
        default="pick_first",
        description="Connect to one of the name's addresses (`pick_first`), or to each of them and "
        "use them in turn (`round_robin`), regardless of `pool`. A VIP is one address, so "
        "`round_robin` needs `to: tasks.NAME` or `endpoint_mode: dnsrr`.",
    )
    max_age: PositiveDurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Replace a connection of this age when its requests have finished, as gRPC's "
        "`max_connection_age` and SQLAlchemy's `pool_recycle` do. Default: never.",
    )
    on_timeout: Annotated[str, choice("close", "keep")] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Whether a request's `timeout` closes its connection. With `keep`, later "
        "requests use the same connection even if its server is gone. Default: `keep` with "
        "several `streams`, otherwise `close`.",
    )
    timeout_from: Annotated[str, choice("start", "send")] = declare_key(
        Effect.STEADY,
        default="start",
        description="When a request's `timeout` begins: at its `start`, like a gRPC deadline, or "
        "only when it has a connection to `send` on, like a socket's read timeout.",
    )
    reset_on_close: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="Close the connection of an abandoned request with an RST (`SO_LINGER` of 0), "
        "which discards its unsent data. Otherwise the kernel goes on sending that.",
    )
    member: Annotated[str, choice(*MEMBER_CHOICES)] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Which member of a replica set a client connects to. It knows the `primary` "
        "from watching all members, or asks a `sentinel` before each connection. Or it tries its "
        "list of hosts until one serves, from the `first`, from the `next` after the one that it "
        "had, or from a `random` one. With `each`, a call has a pool for every member. Default: "
        "`primary` if only that serves, otherwise `random`.",
    )
    subscription: KeepaliveSpec | None = declare_key(
        Effect.STEADY,
        default=None,
        description="The probes of a client that hears of promotions only from the first Sentinel. "
        "If that is silent, the client learns nothing until they fail. Default: it hears them all.",
    )
    on_promotion: Annotated[str, choice("drain", "close", "keep")] = declare_key(
        Effect.STEADY,
        default="drain",
        description="What a client does with its connections when a replica set promotes another "
        "member. `drain` closes the idle ones and those that requests share. `close` closes all "
        "of them when the set announces the promotion. `keep` uses each one until it fails, as "
        "does any client of a set in which all members serve.",
    )
    keepalive: KeepaliveSpec | None = declare_key(
        Effect.STEADY, default=None, description="Probe open connections. Default: no probes."
    )
    user_timeout: PositiveDurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Close a connection whose data or SYN stays unacknowledged for this time "
        "(`TCP_USER_TIMEOUT`). Default: the kernel gives up after about 15 minutes.",
    )
    reconnect: ReconnectSpec | None = declare_key(
        Effect.STEADY,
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

    def resolve_pool(self, default_size: int | None) -> Self:
        """Return the policy with the client's default pool, unless its own keys decide that.

        Raises:
            PydanticCustomError: A key would have no effect on this kind of connection.
        """
        if self.is_channel:
            if key := min(self.changed_fields.intersection(_POOL_ONLY_KEYS), default=None):
                text = f'"{key}" applies only to a pool with one request per connection'
                help = (
                    'remove it, or remove "streams", "balance", "reconnect" and "on_timeout: keep"'
                )
                raise make_schema_error("BAD_VALUE", text, help=help, at=(key,))
            return self.replace(pool=self.size)
        if self.pool:
            return self
        size = None if self.requests == 1 else default_size
        size = MIN_SIZED_POOL if self.reuse_interval else size
        keys = _REUSE_KEYS if self.requests == 1 else (*_REUSE_KEYS, "requests")
        key = min(self.changed_fields.intersection(keys), default=None)
        if size is None and key:
            text = f'the key "{key}" requires a connection pool'
            help = 'add the size of the pool, such as "pool: 100"'
            raise make_schema_error("BAD_VALUE", text, help=help, at=(key,))
        return self.model_construct(
            self.model_fields_set - {"pool"}, **{**dict(self), "pool": size}
        )

    def fit_to_size(self, size: int) -> Self:
        """Return the policy with a pool as near to `size` as it may be, unless `pool` is given."""
        if "pool" in self.model_fields_set:
            return self
        values = {**dict(self), "pool": min(max(size, MIN_SIZED_POOL), self.max_pool)}
        return self.model_construct(set(self.model_fields_set), **values)

    def without_reuse(self) -> Self:
        """Return the policy that opens the same type of connection anew for each request."""
        return self.model_construct(
            tls=self.tls, congestion=self.congestion, reset_on_close=self.reset_on_close
        )

    @property
    def kind(self) -> Literal["new", "pool"]:
        """Whether each request opens a connection ("new"), or connections are kept ("pool")."""
        return "new" if self.pool is None else "pool"

    @property
    def size(self) -> int:
        """The maximum number of connections in the pool, or 1 without a pool."""
        return self.pool or 1

    @property
    def max_size(self) -> int:
        """The `size` at the highest load, which is larger if the pool grows with the rate."""
        grows = self.reuse_interval and "pool" not in self.model_fields_set
        return self.max_pool if grows else self.size

    @property
    def is_pool_assumed(self) -> bool:
        """Whether there is a pool although neither the scenario nor a preset says so."""
        is_given = "pool" in self.model_fields_set or self.max_idle is not None
        return self.pool is not None and not (is_given or self.reuse_interval)

    @property
    def closes_on_timeout(self) -> bool:
        """Whether a request's timeout closes its connection."""
        return self.on_timeout == "close" if self.on_timeout else self.streams == 1

    @property
    def is_used_in_turn(self) -> bool:
        """Whether a workload, which stands for many machines, opens all connections of the pool."""
        return self.max_idle is None and self.order == "fifo"

    @property
    def is_channel(self) -> bool:
        """Whether the client opens and keeps its connections independently of any request.

        A gRPC channel works this way. A pool instead lends each connection to one request.
        """
        return (
            self.streams != 1
            or self.balance == "round_robin"
            or self.on_timeout == "keep"
            or self.reconnect is not None
        )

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
        kept = round(self.size * (1 - self.new_share))
        return kept if self.max_idle is None or self.is_channel else min(kept, self.max_idle)

    @property
    def max_requests_per_connection(self) -> int | None:
        """The most requests that one connection serves, or None without a limit."""
        return self.requests if self.max_kept_connections else 1

    @property
    def connects_per_request(self) -> float:
        """The share of the requests that open a connection."""
        uses = self.max_requests_per_connection
        return self.new_share + ((1 - self.new_share) / uses if uses else 0.0)


def drop_pool_for_channel(preset: Any, given: Any) -> Any:
    """Return a preset's `connection`, without its pool if the given one asks for a channel.

    Both are in YAML notation. The keys that also apply to a channel, such as `tls`, stay.
    """
    if _describes_channel(preset) or not _describes_channel(given):
        return preset
    keys = preset if isinstance(preset, dict) else {}
    return {k: v for k, v in keys.items() if k not in ("pool", "max_idle", *_POOL_ONLY_KEYS)}


def _describes_channel(connection: Any) -> bool:
    # The keys are not validated yet, and may be incomplete without those of the preset.
    return (
        isinstance(connection, dict)
        and ConnectionPolicy.defaults().model_copy(update=connection).is_channel
    )
