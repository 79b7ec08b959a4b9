"""Docker networks and published ports."""

import re
from typing import Annotated, Any

from pydantic import Field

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


class NetworkSpec(SchemaModel):
    """A Docker network that services and containers attach to."""

    driver: NonEmptyText = Field(
        default="overlay",
        description="Network driver: `overlay`, `bridge`, `macvlan`, `ipvlan`, or the name of a "
        "plug-in.",
    )
    encrypted: StrictBoolean = Field(
        default=False,
        description="Encrypt traffic between nodes with IPsec. Overlay networks only.",
    )
    attachable: StrictBoolean = Field(
        default=False, description="Allow standalone containers to attach. Overlay networks only."
    )
    internal: StrictBoolean = Field(
        default=False, description="Block traffic to and from external addresses."
    )
    ingress: StrictBoolean = Field(
        default=False, description="Use this network for the routing mesh."
    )
    ipv6: StrictBoolean = Field(
        default=False,
        description="The network is dual-stack (`--ipv6`), so Docker prefers it for the IPv4 "
        "default route. IPv6 traffic is not simulated.",
    )
    subnet: Subnet | None = Field(
        default=None, description="IPv4 subnet. Default: allocated from `swarm.default_addr_pool`."
    )
    mtu: Mtu | None = Field(
        default=None,
        description="MTU of the containers' interfaces in bytes. Default: 1500 minus the driver's "
        "encapsulation overhead.",
    )
    parent: NonEmptyText | None = Field(
        default=None, description="Parent interface of a macvlan or ipvlan network."
    )
    mode: NonEmptyText | None = Field(
        default=None,
        description="Mode of a macvlan or ipvlan network, such as `bridge`, `private`, `l2` or "
        "`l3`.",
    )
    icc: StrictBoolean = Field(
        default=True,
        description="Allow containers on a bridge network to communicate with each other.",
    )
    options: dict[NonEmptyText, DriverOptionValue] = Field(
        default={},
        description="Driver options, as in `docker network create -o`, such as "
        "`com.docker.network.driver.mtu`.",
    )

    expected_description = "a network such as {driver: overlay}"


def _get_port_syntax_hint(text: str) -> str | None:
    """Return a hint for the Compose port notations that scenarios do not support."""
    if re.fullmatch(r"(\d+\.){3}\d+:.*", text):
        return "remove the IP address; ports are published on all addresses of a node"
    return "list each port of the range separately" if re.search(r"\d-\d", text) else None


class PublishedPortSpec(SchemaModel):
    """A published port, in Compose's long syntax or as a string such as `8080:80/tcp`."""

    published: PortNumber | None = Field(
        default=None,
        description="Port that clients connect to. Default: the swarm assigns one, starting at "
        "30000.",
    )
    target: PortNumber = Field(description="Port inside the container.")
    mode: Annotated[str, choice("ingress", "host")] = Field(
        default="ingress",
        description="`ingress` publishes the port on every node through the routing mesh. `host` "
        "publishes it only on nodes that run a task.",
    )
    protocol: Annotated[str, choice("tcp", "udp", "sctp")] = Field(
        default="tcp", description="Transport protocol."
    )

    short_form_json_schema = {"type": ["string", "integer"], "pattern": r"^(\d+:)?\d+(/\w+)?$"}
    expected_description = "a port such as 8080:80 or {published: 8080, target: 80}"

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
        if not all(1 <= port <= 65535 for port in ports.values()):
            raise make_schema_error("OUT_OF_RANGE", expected="port numbers from 1 to 65535")
        return {**ports, "protocol": match["protocol"]} if match["protocol"] else ports
