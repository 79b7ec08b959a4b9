"""Services outside the swarm, the resolver, firewall and NAT on the way, and traffic prices."""

from typing import Annotated, Any, Self

from pydantic import model_validator

from netsim.core.data_files import load_data_table
from netsim.core.prices import TrafficPrice
from netsim.scenario.schema.call_limits import MAX_CALLS, TokenBucket
from netsim.scenario.schema.distributions import ZERO_DURATION, RandomDuration
from netsim.scenario.schema.effects import Effect, declare_key
from netsim.scenario.schema.types import (
    BitsPerSecond,
    DurationPs,
    Mtu,
    PositiveDurationPs,
    PricePerVolume,
    RatePerSecond,
    SchemaModel,
    StrictBoolean,
    choice,
    make_integer_range_parser,
    make_schema_error,
)

MAX_GATEWAY_PORTS = 10**8
#: The ports from 1024 up of one public address.
DEFAULT_GATEWAY_PORTS = 64_512
GATEWAY_PRESETS = load_data_table("nat_gateways.yaml")
GatewayPorts = Annotated[int, make_integer_range_parser(1, MAX_GATEWAY_PORTS)]


class NatGatewaySpec(SchemaModel):
    """A second source NAT, for TCP connections to the internet. Without a port, it drops a SYN."""

    preset: Annotated[str, choice(*GATEWAY_PRESETS)] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Provider whose gateway supplies the other keys. See docs/machines.md.",
    )
    ports: GatewayPorts | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Ports that all nodes share, for each destination address. Default: "
        f"{DEFAULT_GATEWAY_PORTS}.",
    )
    ports_per_node: GatewayPorts | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Ports of each node for each destination, instead of `ports`.",
    )
    reuse_delay: DurationPs = declare_key(
        Effect.STEADY,
        default=0,
        description="Time from the end of a connection until its port is free.",
    )
    idle_timeout: PositiveDurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Time without traffic after which it forgets a connection. Default: never.",
    )
    on_idle: Annotated[str, choice("reset", "drop")] = declare_key(
        Effect.STEADY,
        default="reset",
        description="What happens to a client's next packet on a forgotten connection.",
    )

    short_form_json_schema = {"enum": list(GATEWAY_PRESETS)}

    @classmethod
    def expand_short_form(cls, value: Any) -> Any:
        """Fill in the omitted keys from the preset, whose name is the short form."""
        value = {"preset": value} if isinstance(value, str) else value
        if not isinstance(value, dict):
            return value
        facts = GATEWAY_PRESETS.get(str(value.get("preset")), {})
        keys = ("ports", "ports_per_node")
        replaced = keys if any(map(value.get, keys)) else ()
        return {key: x["value"] for key, x in facts.items() if key not in replaced} | value

    @model_validator(mode="after")
    def _check_ports(self) -> Self:
        if self.ports and self.ports_per_node:
            text = '"ports" cannot be combined with "ports_per_node"'
            raise make_schema_error("BAD_VALUE", text, help="remove one of them", at=("ports",))
        return self

    @property
    def port_count(self) -> int:
        """The size of a range of ports, whether or not the nodes share it."""
        return self.ports_per_node or self.ports or DEFAULT_GATEWAY_PORTS


class ExternalRateLimit(TokenBucket):
    """One token bucket for all callers. A request without a token gets an error, like HTTP 429."""

    burst: Annotated[int, make_integer_range_parser(1, MAX_CALLS)] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Size of the bucket. Default: the requests of one second.",
    )


class ExternalSpec(SchemaModel):
    """A service outside the swarm, such as a managed database. Load does not slow it down."""

    rtt: DurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Round-trip time from the swarm. Default: `outside.rtt`.",
    )
    response_time: RandomDuration = declare_key(
        Effect.STEADY,
        default=ZERO_DURATION,
        description="Time from a request's arrival to its response.",
    )
    addresses: Annotated[int, make_integer_range_parser(1, 64)] = declare_key(
        Effect.STEADY,
        default=1,
        description="Number of IP addresses that its name resolves to. A node has a full range of "
        "NAT ports for each.",
    )
    connections: Annotated[int, make_integer_range_parser(1, 10**7)] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Open connections that it accepts over all addresses. It refuses further "
        "ones. Default: no limit.",
    )
    rate_limit: ExternalRateLimit | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Requests that it serves over all addresses. Default: no limit.",
    )
    private: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="It is in the nodes' own network, so its traffic bypasses "
        "`outside.nat_gateway` and has no price.",
    )


class ResolverSpec(SchemaModel):
    """The upstream DNS resolver that answers a node's queries for external names."""

    latency: PositiveDurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Time until it answers. Default: the round-trip time to the host that is "
        "looked up.",
    )
    qps: Annotated[int, make_integer_range_parser(1, 10**9)] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Queries per second that it accepts from each node. It drops the others. "
        "Default: that of `machine`, or no limit.",
    )


class FirewallSpec(SchemaModel):
    """The provider's stateful firewall in front of each node. Its defaults come from `machine`."""

    idle_timeout: PositiveDurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Time without traffic after which it drops the packets of a connection to an "
        "external service, even a private one. Use `null` if your rules leave these untracked.",
    )
    reopens: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="The node's next packet restores a forgotten connection, as on Google Cloud. "
        "An idle pool then works, and only a response that comes after `idle_timeout` is lost.",
    )
    connections: Annotated[int, make_integer_range_parser(1, 10**9)] | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Open connections with external hosts that it tracks for each node.",
    )
    internet_pps: RatePerSecond | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Packet rate that it accepts from the internet for each node.",
    )


class PublicNetworkSpec(SchemaModel):
    """A node's way to the internet, where it differs from the network between the nodes.

    Its defaults come from `machine`. Calls through `outside.nat_gateway` do not use it.
    """

    rate: BitsPerSecond | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Bandwidth to and from the internet. A mean load above it fails the run, and "
        "so it limits the max load. The simulated packets move at the rate of `nic`. "
        "Default: no separate limit.",
    )
    mtu: Mtu | None = declare_key(
        Effect.STEADY, default=None, description="MTU toward the internet. Default: `nic.mtu`."
    )
    idle_timeout: PositiveDurationPs | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Time without traffic after which the public address drops the packets of a "
        "connection to a service on the internet. `firewall.idle_timeout` applies too.",
    )


class TrafficPrices(SchemaModel):
    """What the provider charges for traffic, such as `0.02 USD/GB`. Without a price it is free."""

    between_zones: PricePerVolume | None = declare_key(
        Effect.NONE,
        default=None,
        description="Traffic between the sites of `fabric.wan`, or else between nodes whose label "
        "`zone` differs. If both ends are charged, give the sum.",
    )
    outbound: PricePerVolume | None = declare_key(
        Effect.NONE,
        default=None,
        description="Responses to external clients, and requests to external services.",
    )
    nat_gateway: PricePerVolume | None = declare_key(
        Effect.NONE,
        default=None,
        description="Traffic through `outside.nat_gateway` both ways, on top of `outbound`.",
    )

    @property
    def by_kind(self) -> dict[str, TrafficPrice]:
        """The prices that are given, by key."""
        return {kind: price for kind, price in self if price}
