"""Parses the short port syntax: `80`, `8080:80/udp`, `127.0.0.1:80:80`, `8000-8002:80-82`."""

from __future__ import annotations

import re
from ipaddress import ip_address
from itertools import cycle
from typing import Any, NamedTuple

PORT_PROTOCOLS = ("tcp", "udp", "sctp")


class PortSpec(NamedTuple):
    """The ports of a string in the long syntax, and its host IP address, which Swarm ignores."""

    ports: list[dict[str, Any]]
    address: str


def parse_ports(text: str) -> PortSpec | str:
    """Parse a port specification.

    Returns:
        The mappings. If the Docker CLI rejects the text, the part that is wrong instead:
        "protocol", "address", "number" or "range".
    """
    before, _, inner = text.rpartition(":")
    address, _, outer = before.rpartition(":")
    inner, _, protocol = inner.partition("/")
    protocol = protocol.lower() or "tcp"
    if protocol not in PORT_PROTOCOLS:
        return "protocol"
    if address and not _is_ip_address(address):
        return "address"
    targets = _parse_port_range(inner)
    published = _parse_port_range(outer) if outer else None
    if targets is None or (outer and published is None):
        return "number"
    if published and len(targets) > 1 and len(published) != len(targets):
        return "range"
    # A single target can have a range of published ports. The Docker CLI sorts ports as strings.
    pairs = sorted(
        zip(cycle(targets), published or [0] * len(targets)), key=lambda pair: str(pair[0])
    )
    ports = [{"target": t, "published": p or None, "protocol": protocol} for t, p in pairs]
    return PortSpec(ports, address)


def _parse_port_range(text: str) -> range | None:
    match = re.fullmatch(r"([0-9]+)(?:-([0-9]+))?", text)
    if match is None:
        return None
    low = int(match[1])
    high = int(match[2] or match[1])
    return range(low, high + 1) if low <= high <= 65535 else None


def _is_ip_address(text: str) -> bool:
    try:
        ip_address(text.removeprefix("[").removesuffix("]"))
    except ValueError:
        return False
    return True
