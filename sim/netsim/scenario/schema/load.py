"""The load: who asks whom, how often, for how much."""

from dataclasses import dataclass
from typing import Annotated, Any, ClassVar

from pydantic import ConfigDict, Field

from netsim.core.units import UnitError, parse_duration, parse_per_second
from netsim.scenario.problems import format_yaml_value
from netsim.scenario.schema.types import (
    Duration,
    Form,
    PositiveDuration,
    PositiveSize,
    Size,
    Strict,
    Text,
    Value,
    WrittenAs,
    fail,
    number,
    one_of,
    whole,
)
from netsim.scenario.schema.work import (
    ZERO,
    ConnectionField,
    ConnectionPolicy,
    DnsSpec,
    RetrySpec,
    RouteName,
    Spread,
    split_route,
)

_PROCESSES = ("poisson", "constant", "lognormal")
_EXPECTED = "a rate, like {poisson: 1000/s}, or a line through points, like {poisson: [[0s, 1000/s], [60s, 4000/s]]}"
Point = tuple[int, float]
MAX_USERS, MAX_FLOWS = 1_000_000, 100_000


@dataclass(frozen=True, slots=True)
class ArrivalRate:
    """When requests start. ``points``: (time in ps, requests per s), rates between them on a line.

    ``kind``: poisson, constant or lognormal gaps; ``cv`` is that of lognormal gaps.
    """

    kind: str
    points: tuple[Point, ...]
    cv: float = 1.0


def _points(value: Any) -> tuple[Point, ...]:
    if not isinstance(value, list):
        return ((0, parse_per_second(value)),)
    if not value:
        raise UnitError("BAD_VALUE", "at least one point, like [0s, 1000/s]")
    points: list[Point] = []
    for item in value:
        if not isinstance(item, list) or len(item) != 2:
            raise UnitError(
                "BAD_VALUE",
                "points, like [[0s, 1000/s], [60s, 4000/s]]",
                found=format_yaml_value(item),
            )
        at, rate = parse_duration(item[0]), parse_per_second(item[1])
        if points and at < points[-1][0]:
            raise UnitError(
                "BAD_VALUE", "points in order of time", found=format_yaml_value(item[0])
            )
        points.append((at, rate))
    return tuple(points)


_RATE_JSON = {"type": "string", "pattern": r"^[0-9]+(\.[0-9]+)? */ *(s|m|h)$"}
_POINTS_JSON: dict[str, Any] = {
    "anyOf": [
        _RATE_JSON,
        {
            "type": "array",
            "minItems": 1,
            "items": {"type": "array", "minItems": 2, "maxItems": 2, "items": {"type": "string"}},
        },
        {"type": "string", "pattern": r"\.[cC][sS][vV]$"},
        {
            "type": "object",
            "required": ["series"],
            "properties": {
                "series": {
                    "type": "string",
                    "description": "A table of times and rates (CSV), relative to the scenario.",
                },
                "speed": {
                    "type": "number",
                    "exclusiveMinimum": 0,
                    "description": "So many times as fast as it was recorded: 1440 is a day in a minute.",
                },
            },
            "additionalProperties": False,
        },
    ]
}
PointList = Annotated[tuple[Point, ...], Value(_points, _POINTS_JSON)]


class LognormalGaps(Strict):
    """Gaps between requests are lognormal."""

    rate: PointList = Field(description="Requests per second, or a line through points.")
    cv: Annotated[float, number(0.001, 100)] = Field(
        default=1.0, description="Standard deviation of the gaps over their mean (ratio)."
    )


class ArrivalsForm(Form):
    """An arrival process: its kind and its rate."""

    poisson: PointList | None = Field(
        default=None,
        description="Independent requests (rate). Like all kinds also a line through points, or a recorded table of times and rates: day.csv, or "
        "{series: day.csv, speed: 1440} for a day in a minute.",
    )
    constant: PointList | None = Field(default=None, description="Equal gaps (rate).")
    lognormal: LognormalGaps | None = Field(default=None, description="Lognormal gaps.")

    short_schema: ClassVar[dict[str, Any] | None] = _RATE_JSON

    @classmethod
    def what(cls) -> str:
        return _EXPECTED

    @classmethod
    def short_form(cls, value: Any) -> Any:
        if isinstance(value, dict):
            one_of(value, _PROCESSES)
            return value
        if isinstance(value, str):
            return {"poisson": value}
        raise fail("WRONG_TYPE", _EXPECTED)

    def resolve(self) -> ArrivalRate:
        if self.lognormal is not None:
            return ArrivalRate("lognormal", self.lognormal.rate, self.lognormal.cv)
        for kind, points in (("poisson", self.poisson), ("constant", self.constant)):
            if points is not None:
                return ArrivalRate(kind, points)
        raise fail("WRONG_TYPE", _EXPECTED)


class WorkloadSpec(Strict):
    """One workload: requests (open or closed loop), a bulk transfer, or a stream of datagrams."""

    model_config = ConfigDict(extra="forbid", frozen=True, populate_by_name=False)

    from_: Text = Field(
        alias="from",
        description="Who asks: outside, a service, a task, a container or a node. Of a service the tasks share the load, "
        "also while it is scaled.",
    )
    to: Text = Field(
        description="Who is asked: web:8080, db, a task, a container or outside; from a node also localhost:8080; node-2:8080 for what is published at the address of a node; web:8080/search for a route of it."
    )
    route: RouteName | None = Field(
        default=None,
        description="The route that is asked for, if the service has routes; also written behind to. Left out: any, by their shares.",
    )
    rate: Annotated[ArrivalRate, WrittenAs(ArrivalsForm)] | None = Field(
        default=None,
        description="When requests start, whatever the answers do (open loop), over all clients: a rate, a line through points, or a table of "
        "times and rates beside the scenario (day.csv; {poisson: {series: day.csv, speed: 1440}} squeezes a day into a minute).",
    )
    users: Annotated[int, whole(1, MAX_USERS)] | None = Field(
        default=None,
        description="Users that each wait for the answer before the next request (closed loop).",
    )
    think_time: Spread = Field(
        default=ZERO, description="Pause of a user between answer and next request."
    )
    request_size: Size = Field(default=400, description="Bytes sent (size).")
    response_size: Size = Field(default=4096, description="Bytes returned (size).")
    connection: ConnectionField = Field(
        default=ConnectionPolicy(),
        description="new, or {pool: N}: connections kept, over all clients.",
    )
    dns: DnsSpec = Field(
        default=DnsSpec.defaults(), description="How a container that asks looks up the name."
    )
    timeout: PositiveDuration | None = Field(
        default=None, description="An attempt fails after this."
    )
    connect_timeout: PositiveDuration | None = Field(
        default=None,
        description="An attempt fails if there is no connection after this; without it, the kernel gives up after some two minutes.",
    )
    retries: RetrySpec = Field(
        default=RetrySpec.defaults(), description="What happens after a failed attempt."
    )
    bulk: PositiveSize | None = Field(
        default=None, description="Bytes to transfer, shared by the flows (size)."
    )
    datagram: PositiveSize | None = Field(
        default=None,
        description="Arrivals are UDP datagrams of so many bytes (size) and not requests: nobody answers or sends them again.",
    )
    write_size: PositiveSize | None = Field(
        default=None,
        description="Bytes that a bulk transfer's sender writes at a time (size). Without it, what it writes always fills units.",
    )
    start: Duration = Field(default=0, description="When it starts (duration after t = 0).")
    flows: Annotated[int, whole(1, MAX_FLOWS)] = Field(
        default=1,
        description="Parallel connections of a bulk transfer, or sockets from which datagrams are sent in turn (count).",
    )

    @classmethod
    def short_form(cls, value: Any) -> Any:
        return split_route(value)

    @property
    def sizes(self) -> tuple[int, int]:
        """Bytes of what is sent and of what comes back, each time somebody asks."""
        return (
            (self.request_size, self.response_size) if self.datagram is None else (self.datagram, 0)
        )

    @classmethod
    def what(cls) -> str:
        return "a workload, like {from: outside, to: web:8080, rate: {poisson: 100/s}}"
