"""What a task does with a request: processor time, waiting, and calls to other services."""

import re
from dataclasses import dataclass
from typing import Annotated, Any, ClassVar

from pydantic import ConfigDict, Field

from netsim.core.time_units import PS_PER_S
from netsim.core.units import UnitError, parse_duration
from netsim.scenario.schema.types import (
    Duration,
    Flag,
    Form,
    Name,
    PositiveDuration,
    Share,
    Size,
    Strict,
    Text,
    Value,
    WrittenAs,
    choice,
    fail,
    number,
    one_of,
    whole,
)

_KINDS = {
    "constant": ("value",),
    "exponential": ("mean",),
    "lognormal": ("mean", "cv"),
    "uniform": ("low", "high"),
}
_EXPECTED = "a duration or a distribution, like 2ms or {lognormal: {mean: 2ms, cv: 1}}"


#: Congestion controls, the default first.
CONGESTION_CONTROLS = ("cubic", "reno", "bbr")

#: Before a service's name: the addresses of its tasks instead of the virtual one, as Docker's DNS has it.
TASKS_PREFIX = "tasks."
#: As a target of a load from a node: what is published there, asked at 127.0.0.1.
LOCALHOST = "localhost"
#: In a target, before the node at whose address a port is asked: ``web:80@node-2``. So the reader writes ``node-2:80``.
NODE_SEPARATOR = "@"


@dataclass(frozen=True, slots=True)
class Distribution:
    """A duration that is drawn anew each time. ``mean``, ``low``, ``high`` in ps; ``cv`` is a ratio."""

    kind: str
    mean: int
    cv: float = 0.0
    low: int = 0
    high: int = 0


class Exponential(Strict):
    """Exponential with this mean."""

    mean: PositiveDuration = Field(description="Mean (duration).")


class Lognormal(Strict):
    """Lognormal with this mean and coefficient of variation."""

    mean: PositiveDuration = Field(description="Mean (duration).")
    cv: Annotated[float, number(0.001, 100)] = Field(
        default=1.0, description="Standard deviation over mean (ratio)."
    )


class Uniform(Strict):
    """Uniform between two durations."""

    low: Duration = Field(default=0, description="Shortest (duration).")
    high: PositiveDuration = Field(description="Longest (duration).")


class DistributionForm(Form):
    """A duration, or one distribution of durations."""

    constant: Duration | None = Field(default=None, description="Always this long.")
    exponential: Exponential | None = Field(default=None, description="Exponentially distributed.")
    lognormal: Lognormal | None = Field(default=None, description="Lognormally distributed.")
    uniform: Uniform | None = Field(default=None, description="Uniformly distributed.")

    short_schema: ClassVar[dict[str, Any] | None] = {
        "type": "string",
        "pattern": r"^([0-9]+(\.[0-9]+)?(ps|ns|us|µs|μs|ms|s|m|h|d))+$",
    }

    @classmethod
    def what(cls) -> str:
        return _EXPECTED

    @classmethod
    def short_form(cls, value: Any) -> Any:
        if isinstance(value, dict):
            one_of(value, _KINDS)
            return value
        if isinstance(value, list) or value is None:
            raise fail("WRONG_TYPE", _EXPECTED)
        try:
            parse_duration(value)
        except UnitError as error:
            expected = _EXPECTED if error.code in ("UNIT", "WRONG_TYPE") else error.expected
            raise fail(error.code, expected, help=error.help) from None
        return {"constant": value}

    def resolve(self) -> Distribution:
        if self.exponential is not None:
            return Distribution("exponential", self.exponential.mean, 1.0)
        if self.lognormal is not None:
            return Distribution("lognormal", self.lognormal.mean, self.lognormal.cv)
        if self.uniform is not None:
            low, high = self.uniform.low, self.uniform.high
            if low > high:
                raise fail("BAD_VALUE", "low of at most high", at=("uniform", "low"))
            return Distribution("uniform", (low + high) // 2, 0.0, low, high)
        if self.constant is None:
            raise fail("WRONG_TYPE", _EXPECTED)
        return Distribution("constant", self.constant)


Spread = Annotated[Distribution, WrittenAs(DistributionForm)]
ZERO = Distribution("constant", 0)


class PoolForm(Form):
    """``new``, or a pool of connections that are kept."""

    pool: Annotated[int, whole(1, 1_000_000)] = Field(
        default=1, description="Connections that each client keeps (count)."
    )
    requests: Annotated[int, whole(1, 10**9)] | None = Field(
        default=None,
        description="Requests until a connection is closed (count); without it, never.",
    )
    idle: PositiveDuration | None = Field(
        default=None, description="A connection unused for this long is closed."
    )
    tls: Flag = Field(
        default=False, description="TLS 1.3 on top (one more round trip, processor time)."
    )
    congestion: Annotated[str, choice(*CONGESTION_CONTROLS)] = Field(
        default="cubic",
        description="Congestion control of both ends (net.ipv4.tcp_congestion_control).",
    )

    short_schema: ClassVar[dict[str, Any] | None] = {"enum": ["new"]}

    @classmethod
    def what(cls) -> str:
        return "new or a pool, like {pool: 200}"

    @classmethod
    def short_form(cls, value: Any) -> Any:
        if value == "new":
            return {"requests": 1}
        if isinstance(value, dict) and set(value) == {"new"}:
            raise fail("BAD_VALUE", cls.what())
        if not isinstance(value, dict):
            raise fail("BAD_VALUE" if isinstance(value, str) else "WRONG_TYPE", cls.what())
        return value

    def resolve(self) -> "ConnectionPolicy":
        kind = "pool" if "pool" in self.model_fields_set else "new"
        requests = self.requests if kind == "pool" else 1
        return ConnectionPolicy(kind, self.pool, requests, self.idle, self.tls, self.congestion)


@dataclass(frozen=True, slots=True)
class ConnectionPolicy:
    """How a client uses TCP connections: ``new`` for each request, or from a pool. ``idle`` in ps."""

    kind: str = "new"
    pool: int = 1
    requests: int | None = 1
    idle: int | None = None
    tls: bool = False
    congestion: str = "cubic"


ConnectionField = Annotated[ConnectionPolicy, WrittenAs(PoolForm)]


class RetrySpec(Strict):
    """What a client does after a failed attempt."""

    max: Annotated[int, whole(0, 100)] = Field(
        default=0, description="Further attempts at most (count)."
    )
    backoff: Duration = Field(
        default=0, description="Wait before the first further attempt; doubles with each one."
    )
    jitter: Share = Field(default=0.0, description="Share of the wait that is random (0 to 1).")
    exponential: Flag = Field(
        default=True,
        description="Whether the wait doubles with each further attempt. With false it counts from the begin of the last one.",
    )
    retry_on: Annotated[str, choice("any", "no-response", "no-connection")] = Field(
        default="any",
        description="What is repeated. any: whatever failed, also where an answer says so; no-response: what got none; no-connection: where none came about.",
    )
    try_all_backends: Flag = Field(
        default=False,
        description="Instead of max: each address that the caller knows (discovery) is tried once, as nginx does.",
    )
    same_backend: Flag = Field(
        default=False,
        description="Further attempts go to the same address, as those of HAProxy do; without it to the next one that the caller knows.",
    )

    short_schema: ClassVar[dict[str, Any] | None] = {
        "type": "integer",
        "minimum": 0,
        "maximum": 100,
    }

    @classmethod
    def short_form(cls, value: Any) -> Any:
        return {"max": value} if isinstance(value, int) and not isinstance(value, bool) else value


class PassiveCheck(Strict):
    """What a proxy learns from its requests: an address at which they fail is left out for a while."""

    max_fails: Annotated[int, whole(1, 1000)] = Field(
        default=1,
        description="Attempts without an answer after which an address is left out (count).",
    )
    fail_timeout: PositiveDuration = Field(
        default=10 * PS_PER_S, description="For how long; then one request tries it again."
    )

    @classmethod
    def what(cls) -> str:
        return "a passive health check, like {max_fails: 1, fail_timeout: 10s}"


class DnsSpec(Strict):
    """How a client looks up names, by the embedded DNS server of its container."""

    cache: Flag = Field(
        default=False,
        description="An answer is kept for its TTL of 600 s, whatever becomes of its address; without it, every new connection asks again.",
    )
    once: Flag = Field(
        default=False, description="The first answer is kept for ever, as proxies do."
    )
    address_selection: Annotated[str, choice("any", "nearest")] = Field(
        default="any",
        description="Which of several addresses is taken. any: the first, as Docker shuffles them (musl, Go); nearest: the one that shares the longest "
        "prefix with the caller's own, as glibc sorts them (RFC 6724).",
    )


#: Of `Call.discovery`: once.
DISCOVER_ONCE = 0


def _discovery(value: Any) -> int:
    return DISCOVER_ONCE if value == "once" else parse_duration(value, positive=True)


Discovery = Annotated[
    int, Value(_discovery, {"anyOf": [{"const": "once"}, DistributionForm.short_schema]})
]

#: A path, like those that web frameworks and reverse proxies tell requests apart by.
ROUTE_PATTERN = r"^/[^\s?#]*$"


def _route(value: Any) -> str:
    expected = "a route, like /search"
    if not isinstance(value, str):
        raise UnitError("WRONG_TYPE", expected)
    if re.fullmatch(ROUTE_PATTERN.strip("^$"), value) is None or len(value) > 200:
        raise UnitError("BAD_NAME", expected)
    return value


RouteName = Annotated[str, Value(_route, {"type": "string", "pattern": ROUTE_PATTERN})]


def split_route(value: Any) -> Any:
    """``to: web:8080/search`` is the route /search of web:8080."""
    target = value.get("to") if isinstance(value, dict) else None
    if not isinstance(target, str) or "/" not in target:
        return value
    if "route" in value:
        raise fail("BAD_VALUE", "the route once, in to or as route", found=target, at=("to",))
    party, _, route = target.partition("/")
    return {**value, "to": party, "route": f"/{route}"}


#: What a broker answers: a frame of AMQP with basic.ack (8 bytes around 13).
CONFIRM = "21B"


def _to_or_publish(schema: dict[str, Any]) -> None:
    del schema["required"]
    schema["anyOf"] = [{"required": ["to"]}, {"required": ["publish"]}]


class CallSpec(Strict):
    """A call to another service while a request is served."""

    model_config = ConfigDict(extra="forbid", frozen=True, json_schema_extra=_to_or_publish)

    to: Text = Field(
        description="The service or container called, like db or db:5432; tasks.db for its tasks' own addresses; api/search for a route of it."
    )
    route: RouteName | None = Field(
        default=None,
        description="The route that is asked for, if the service has routes; also written behind to. Left out: any, by their shares.",
    )
    share: Share = Field(
        default=1.0,
        description="Part of the requests that make this call, like 10% for what a cache does not have.",
    )
    discovery: Discovery | None = Field(
        default=None,
        description="The caller has a list of the service's tasks and asks them in turn: by a duration it asks a manager so often for those that run, as "
        "Traefik does; once: it takes the addresses that there are as it begins, as nginx does. With tasks.NAME.",
    )
    passive_check: PassiveCheck | None = Field(
        default=None,
        description="Addresses of that list at which requests fail are left out for a while (max_fails of nginx, outlier detection).",
    )
    publish: Name | None = Field(
        default=None,
        description="Instead of to: the queue that gets a message of so many bytes (request). Its broker answers once it has it.",
    )
    wait: Flag = Field(
        default=True,
        description="Whether the answer is waited for. With false the request goes on at once, and nobody hears of a failure.",
    )
    count: Annotated[int, whole(1, 1000)] = Field(
        default=1, description="Calls per request (count)."
    )
    request_size: Size = Field(default=400, description="Bytes sent (size).")
    response_size: Size = Field(default=4096, description="Bytes returned (size).")
    parallel: Flag = Field(
        default=False,
        description="All at the same time, together with neighbouring parallel calls.",
    )
    connection: ConnectionField = Field(
        default=ConnectionPolicy("pool", 64, None),
        description="new, or {pool: N}: connections per calling task.",
    )
    dns: DnsSpec = Field(
        default=DnsSpec.defaults(), description="How the caller looks up the name."
    )
    timeout: PositiveDuration | None = Field(
        default=None, description="The call fails after this; without it, it waits."
    )
    connect_timeout: PositiveDuration | None = Field(
        default=None,
        description="An attempt fails if there is no connection after this; without it, the kernel gives up after some two minutes.",
    )
    retries: RetrySpec = Field(
        default=RetrySpec.defaults(), description="What happens after a failed attempt."
    )

    @classmethod
    def short_form(cls, value: Any) -> Any:
        if not isinstance(value, dict) or "publish" not in value:
            return split_route(value)
        if "to" in value or "route" in value:
            raise fail("BAD_VALUE", "to or publish", found="both", at=("publish",))
        return {
            "response_size": CONFIRM,
            **value,
            "to": value["publish"],
        }  # whose broker is known later

    @property
    def per_request(self) -> float:
        """How often a request makes it, in the mean."""
        return self.count * self.share


class RouteWork(Strict):
    """What differs in the work of a route."""

    cpu: Spread | None = Field(
        default=None, description="Processor time of one request; without it that of the service."
    )
    io_wait: Spread | None = Field(
        default=None,
        description="Time waiting for something else, like a disk; without it that of the service.",
    )


class RouteSpec(Strict):
    """One kind of request that a service gets."""

    share: Share | None = Field(
        default=None,
        description="Part of the requests that ask for no route in particular. Those without a share have equal parts of what is left.",
    )
    work: RouteWork = Field(
        default=RouteWork.defaults(), description="Its work, where that differs."
    )
    calls: tuple[CallSpec, ...] | None = Field(
        default=None, description="Its calls; without them those of the service."
    )

    @classmethod
    def what(cls) -> str:
        return "a route, like {share: 20%, work: {cpu: 20ms}, calls: [{to: db}]}"


#: Workers of a task where nobody wrote how many: more than ever have something to do.
UNLIMITED_WORKERS = 10_000


class WorkSpec(Strict):
    """Processor time, waiting and workers of a service."""

    cpu: Spread = Field(default=ZERO, description="Processor time of one request.")
    io_wait: Spread = Field(
        default=ZERO, description="Time waiting for something else, like a disk."
    )
    workers: Annotated[int, whole(1, 100_000)] = Field(
        default=UNLIMITED_WORKERS,
        description="Requests that a task serves at the same time (count). Left out: no limit in practice, as for servers with an event loop.",
    )
    blocking: Flag = Field(default=True, description="A worker is held during its calls.")
    background_threads: Annotated[int, whole(0, 1024)] = Field(
        default=0,
        description="Threads that compute for as long as its process runs, besides requests (count).",
    )
    connections: Annotated[int, whole(1, 10**6)] | None = Field(
        default=None,
        description="Connections that a task takes at the same time (count): the next one gets an error, as from PostgreSQL. Left out: no limit.",
    )
    backlog: Annotated[int, whole(1, 65535)] = Field(
        default=4096,
        description="Connections that wait to be accepted (count); beyond it a SYN is dropped.",
    )
    receive_buffer: Size | None = Field(
        default=None,
        description="Bytes of datagrams, as the kernel counts them (skb->truesize), that wait for a worker; beyond it they are "
        "dropped. Left out: net.core.rmem_default of the node.",
    )
