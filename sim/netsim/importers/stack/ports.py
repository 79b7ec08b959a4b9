"""Published ports in the short form: ``80``, ``8080:80/udp``, ``127.0.0.1:8080:80``, ``8000-8002:80-82``."""

from __future__ import annotations

from dataclasses import dataclass
from ipaddress import ip_address

PROTOCOLS = ("tcp", "udp", "sctp")


@dataclass(frozen=True, slots=True)
class Published:
    """One published port. ``published``: None where the swarm picks one."""

    target: int
    published: int | None
    protocol: str = "tcp"


@dataclass(frozen=True, slots=True)
class Ports:
    """All ports that one text stands for. ``address``: that of the node, which a swarm leaves out."""

    ports: tuple[Published, ...]
    address: str = ""


def parse_ports(text: str) -> Ports | str:
    """The ports of a text; what is wrong with it, if the client refuses it."""
    before, _, inner = text.rpartition(":")
    address, _, outer = before.rpartition(":")
    inner, _, protocol = inner.partition("/")
    protocol = protocol.lower() or "tcp"
    if protocol not in PROTOCOLS:
        return f"{protocol} is none of {', '.join(PROTOCOLS)}"
    if address and not _is_address(address):
        return f"{address} is no address"
    targets = _range(inner)
    published = _range(outer) if outer else None
    if targets is None or (outer and published is None):
        return "write CONTAINER or NODE:CONTAINER, with ports up to 65535"
    if published and len(targets) > 1 and len(published) != len(targets):
        return "both ranges need the same length"
    pairs: list[tuple[int, int | None]]
    if not published:
        pairs = [(target, None) for target in targets]
    elif len(targets) == 1:
        pairs = [(targets[0], port) for port in published]
    else:
        pairs = list(zip(targets, published, strict=True))
    pairs.sort(key=lambda pair: str(pair[0]))  # the client sorts them as texts
    return Ports(tuple(Published(t, p or None, protocol) for t, p in pairs), address)


def _range(text: str) -> range | None:
    first, dash, last = text.partition("-")
    if not (
        first.isascii() and first.isdigit() and (not dash or (last.isascii() and last.isdigit()))
    ):
        return None
    low, high = int(first), int(last or first)
    return range(low, high + 1) if low <= high <= 65535 else None


def _is_address(text: str) -> bool:
    try:
        ip_address(text.removeprefix("[").removesuffix("]"))
    except ValueError:
        return False
    return True
