"""Services outside the swarm, and the DNS resolver through which nodes find them."""

from typing import Annotated

from pydantic import Field

from netsim.scenario.schema.distributions import ZERO_DURATION, RandomDuration
from netsim.scenario.schema.types import (
    DurationPs,
    PositiveDurationPs,
    SchemaModel,
    make_integer_range_parser,
)


class ExternalSpec(SchemaModel):
    """A service outside the swarm, such as a managed database. Its capacity is unlimited."""

    rtt: DurationPs | None = Field(
        default=None, description="Round-trip time from the swarm. Default: `outside.rtt`."
    )
    response_time: RandomDuration = Field(
        default=ZERO_DURATION, description="Time from a request's arrival to its response."
    )
    addresses: Annotated[int, make_integer_range_parser(1, 64)] = Field(
        default=1,
        description="Number of IP addresses that its name resolves to. A node has a full range of "
        "NAT ports for each.",
    )


class ResolverSpec(SchemaModel):
    """The upstream DNS resolver that answers a node's queries for external names."""

    latency: PositiveDurationPs | None = Field(
        default=None,
        description="Time until it answers. Default: the round-trip time to the host that is "
        "looked up.",
    )
    qps: Annotated[int, make_integer_range_parser(1, 10**9)] | None = Field(
        default=None,
        description="Queries per second that it accepts from each node. It drops the others. "
        "Default: that of `machine`, or no limit.",
    )
