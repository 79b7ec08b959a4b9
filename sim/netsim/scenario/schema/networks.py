"""Docker networks and published ports."""

import re
from typing import Annotated, Any, Self

from pydantic import model_validator
from typing_extensions import override

from netsim.scenario.schema.effects import Effect, declare_key
from netsim.scenario.schema.types import (
    DriverOptionValue,
    Mtu,
    NonEmptyText,
    PortNumber,
    SchemaModel,
    StrictBoolean,
    Subnet,
    choice,
    make_schema_error,
)

#: The networks that every Docker Engine has.
BUILT_IN_NETWORKS = ("bridge", "host", "none")
_SHORT_PORT_SYNTAX_PATTERN = re.compile(
    r"(?:(?P<published>\d{1,9}):)?(?P<target>\d{1,9})(?:/(?P<protocol>\w+))?"
)
_PORT_RANGES_PATTERN = re.compile(r"(\d{1,9}(-\d{1,9})?:)?\d{1,9}(-\d{1,9})?(/\w+)?")
MAX_PORT_NUMBER = 65_535


class NetworkSpec(SchemaModel):
    """A Docker network that services and containers attach to."""

    driver: NonEmptyText = declare_key(
        Effect.STEADY,
        default="overlay",
        description="Network driver: `overlay`, `bridge`, `macvlan`, `ipvlan`, or the name of a "
        "plug-in.",
    )
    encrypted: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="Encrypt traffic between nodes with IPsec. Overlay networks only.",
    )
    attachable: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="Allow standalone containers to attach. Overlay networks only.",
    )
    internal: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="Block traffic to and from external addresses.",
    )
    ingress: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="Use this network for the routing mesh.",
    )
    ipv6: StrictBoolean = declare_key(
        Effect.STEADY,
        default=False,
        description="The network is dual-stack (`--ipv6`), so Docker prefers it for the IPv4 "
        "default route. IPv6 traffic is not simulated.",
    )
    subnet: Subnet | None = declare_key(
        Effect.STEADY,
        default=None,
        description="IPv4 subnet. Default: allocated from `swarm.default_addr_pool`.",
    )
    extra_subnets: tuple[Subnet, ...] = declare_key(
        Effect.STEADY,
        default=(),
        description="Further subnets after `subnet`. A VIP does not work across them.",
    )
    ip_ranges: tuple[Subnet, ...] = declare_key(
        Effect.STEADY,
        default=(),
        description="For each subnet that has an `--ip-range`, the part that Docker assigns.",
    )
    ipv6_subnet: NonEmptyText | None = declare_key(
        Effect.STEADY,
        default=None,
        description="IPv6 subnet. Since Docker Engine 27.0, no task starts on an overlay with one.",
    )
    mtu: Mtu | None = declare_key(
        Effect.STEADY,
        default=None,
        description="MTU of the containers' interfaces in bytes. Default: 1500 minus the driver's "
        "encapsulation overhead.",
    )
    parent: NonEmptyText | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Parent interface of a macvlan or ipvlan network.",
    )
    mode: NonEmptyText | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Mode of a macvlan or ipvlan network, such as `bridge`, `private`, `l2` or "
        "`l3`.",
    )
    icc: StrictBoolean = declare_key(
        Effect.STEADY,
        default=True,
        description="Allow containers on a bridge network to communicate with each other.",
    )
    options: dict[NonEmptyText, DriverOptionValue] = declare_key(
        Effect.STEADY,
        default={},
        description="Driver options, as in `docker network create -o`, such as "
        "`com.docker.network.driver.mtu`.",
    )

    short_form_json_schema = {"type": "null"}
    expected_description = "a network such as {driver: overlay}"

    @property
    def subnets(self) -> tuple[str, ...]:
        """The IPv4 subnets that the network asks for."""
        return (self.subnet, *self.extra_subnets) if self.subnet else ()


ALL_ADDRESSES, LOOPBACK_ADDRESS = "0.0.0.0", "127.0.0.1"


def _get_port_syntax_hint(text: str) -> str | None:
    """Return a hint for the Compose port notations that scenarios do not support."""
    if re.fullmatch(r"(\d+\.){3}\d+:.*", text):
        return "remove the IP address; ports are published on all addresses of a node"
    return "list each port of the range separately" if re.search(r"\d-\d", text) else None


class PublishedPortSpec(SchemaModel):
    """A published port, in Compose's long syntax or as a string such as `8080:80/tcp`."""

    published: PortNumber | None = declare_key(
        Effect.STEADY,
        default=None,
        description="Port that clients connect to. Default: the swarm assigns one, starting at "
        "30000.",
    )
    target: PortNumber = declare_key(Effect.STEADY, description="Port inside the container.")
    mode: Annotated[str, choice("ingress", "host")] = declare_key(
        Effect.STEADY,
        default="ingress",
        description="`ingress` publishes the port on every node through the routing mesh. `host` "
        "publishes it only on nodes that run a task.",
    )
    protocol: Annotated[str, choice("tcp", "udp", "sctp")] = declare_key(
        Effect.STEADY, default="tcp", description="Transport protocol."
    )

    short_form_json_schema = {"type": ["string", "integer"], "pattern": r"^(\d+:)?\d+(/\w+)?$"}
    expected_description = "a port such as 8080:80 or {published: 8080, target: 80}"

    @property
    def size(self) -> int:
        """The number of ports that it stands for."""
        return 1

    @property
    def published_ports(self) -> range:
        """The numbers that clients connect to. It is empty if Docker assigns them."""
        if self.published is None:
            return range(0)
        return range(self.published, self.published + self.size)

    @classmethod
    def expand_short_form(cls, value: Any) -> Any:
        """Expand `[PUBLISHED:]TARGET[/PROTOCOL]` to a mapping."""
        if value is None:
            raise make_schema_error("WRONG_TYPE", expected=cls.expected_description)
        if type(value) not in (str, int):
            return value
        match = _SHORT_PORT_SYNTAX_PATTERN.fullmatch(str(value))
        if match is None:
            help = _get_port_syntax_hint(str(value))
            raise make_schema_error("BAD_VALUE", expected=cls.expected_description, help=help)
        ports = {key: int(match[key]) for key in ("published", "target") if match[key]}
        if not all(1 <= port <= MAX_PORT_NUMBER for port in ports.values()):
            raise make_schema_error("OUT_OF_RANGE", expected="port numbers from 1 to 65535")
        return {**ports, "protocol": match["protocol"]} if match["protocol"] else ports


class ContainerPortSpec(PublishedPortSpec):
    """A published port of a container, or a range such as `10000-10999:10000-10999/udp`."""

    count: PortNumber = declare_key(
        Effect.STEADY,
        default=1,
        description="Number of consecutive ports, from `published` and `target` on.",
    )

    host_ip: Annotated[str, choice(ALL_ADDRESSES, LOOPBACK_ADDRESS)] = declare_key(
        Effect.STEADY,
        default=ALL_ADDRESSES,
        description="With `127.0.0.1`, only the node itself and its host network reach the port.",
    )

    short_form_json_schema = {
        "type": ["string", "integer"],
        "pattern": r"^((0\.0\.0\.0|127\.0\.0\.1):)?(\d+(-\d+)?:)?\d+(-\d+)?(/\w+)?$",
    }

    @property
    @override
    def size(self) -> int:
        return self.count

    @property
    def is_local(self) -> bool:
        """Whether it is published only on the loopback address."""
        return self.host_ip == LOOPBACK_ADDRESS

    @classmethod
    def expand_short_form(cls, value: Any) -> Any:
        """Also expand `[ADDRESS:][FIRST-LAST:]FIRST-LAST[/PROTOCOL]` to a mapping."""
        address, _, rest = str(value).partition(":")
        if address in (ALL_ADDRESSES, LOOPBACK_ADDRESS):
            return {**cls.expand_short_form(rest), "host_ip": address}
        if not isinstance(value, str) or not _PORT_RANGES_PATTERN.fullmatch(value):
            return super().expand_short_form(value)
        ports, slash, protocol = value.partition("/")
        ranges = [_parse_port_range(text) for text in ports.split(":")]
        if len(ranges[0]) != len(ranges[-1]):
            expected = "as many published ports as ports in the container"
            help = "write two ranges of the same length, as in 8000-8009:80-89"
            raise make_schema_error("BAD_VALUE", expected=expected, help=help)
        first_ports = ":".join(str(each.start) for each in ranges)
        return {
            **super().expand_short_form(first_ports + slash + protocol),
            "count": len(ranges[0]),
        }

    @model_validator(mode="after")
    def _check_last_port(self) -> Self:
        if max(self.published or 0, self.target) + self.count - 1 > MAX_PORT_NUMBER:
            raise make_schema_error("OUT_OF_RANGE", expected="port numbers from 1 to 65535")
        return self


def _parse_port_range(text: str) -> range:
    first, _, last = text.partition("-")
    ports = range(int(first), int(last or first) + 1)
    if not ports:
        expected = "a range that starts with its lowest port"
        raise make_schema_error("BAD_VALUE", expected=expected, help=f"write {last}-{first}")
    if ports[-1] > MAX_PORT_NUMBER:
        raise make_schema_error("OUT_OF_RANGE", expected="port numbers from 1 to 65535")
    return ports
