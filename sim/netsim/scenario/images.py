"""What a service is, as far as its image's name tells: a proxy, a database, an application of somebody's own."""

from __future__ import annotations

import re
from functools import cache
from typing import TYPE_CHECKING, Any

from netsim.core.data_files import table

if TYPE_CHECKING:
    from netsim.importers.stack.service import StackService

#: Roles that answer others and ask nobody by themselves.
STORES = ("database", "cache", "queue", "search", "files")
#: Roles that measure, and are no part of an answer.
WATCHERS = ("metrics", "dashboard", "exporter", "tracing", "shipper", "agent", "tool", "docker")


@cache
def facts() -> Any:
    """What `data/images.yaml` says."""
    return table("images.yaml")


def role_of(service: StackService) -> str:
    """The role of a service; ``app`` for what nobody knows."""
    return _role(_short(service.image), service.name.lower())


def product_of(service: StackService) -> str:
    """The product's name, like kafka or postgres; an empty text for what nobody knows."""
    image, name = _short(service.image), service.name.lower()
    row, part = _row(image)
    if row is None:
        parts = (part for one in facts()["names"] for part in one.get("part", ()) if part in name)
        return next(parts, "")
    return part


def known_image(image: str) -> str:
    """The part of an image's name by which everybody knows the program, like postgres; an empty text for others."""
    return _row(_short(image))[1]


def usually_asks(service: StackService) -> tuple[str, ...]:
    """Roles that such a program is there to ask."""
    row, _ = _row(_short(service.image))
    return tuple(row.get("asks", ())) if row is not None else ()


def asks_what_it_waits_for(service: StackService) -> bool:
    """Whether it asks every service under depends_on or links."""
    row, _ = _row(_short(service.image))
    return row is not None and row.get("starts_before") == "asked"


def keeps_data(service: StackService) -> bool:
    """Whether it is a store with data of its own; what only stands in front of one, like pgbouncer, is none."""
    row, _ = _row(_short(service.image))
    return role_of(service) in STORES and (row is None or row.get("data") != "elsewhere")


def raised_open_files(image: str) -> int | None:
    """Open files (count) of a program that raises its own limit as it starts; None for what is not known to do so."""
    known, last = facts()["raise_open_files"], _short(image).rpartition("/")[2]
    return int(known["most"]) if any(last.startswith(part) for part in known["part"]) else None


@cache
def _role(image: str, name: str) -> str:
    known, _ = _row(image)
    if known is not None:
        return str(known["role"])
    for row in facts()["names"]:
        if name in row.get("whole", ()) or any(part in name for part in row.get("part", ())):
            return str(row["role"])
    return "app"


def _row(image: str) -> tuple[dict[str, Any] | None, str]:
    """What is known of an image, and the part of its name that tells."""
    last = image.rpartition("/")[2]
    for row in facts()["images"]:
        for part in row["part"]:
            if part in (image if "/" in part else last):
                return row, part
    return None, ""


def _short(image: str) -> str:
    """Without registry, tag and digest."""
    name = image.lower().partition("@")[0]
    name = re.sub(r":[^:/]*$", "", name)
    first, slash, rest = name.partition("/")
    return rest if slash and ("." in first or ":" in first or first == "localhost") else name
