"""Filters labels and variables so that no secret is written to a file."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping

from netsim.importers.stack.addresses import hosts_in

_SECRET = re.compile(
    r"pass|secret|token|credential|auth|private|api.?key|access.?key|\bkey\b|cert|dsn",
    re.IGNORECASE,
)
_PLAIN = re.compile(r"[\w.:/-]{0,40}")
_RANDOM = re.compile(r"(?=\w*\d)(?=\w*[A-Za-z])[\w-]{16,}")
_TRAEFIK = re.compile(
    r"traefik\.(enable|http\.routers\.[\w@-]+\.rule|http\.services\.[\w@-]+\..*server\.port)"
)


def harmless_labels(labels: Mapping[str, str] | None) -> dict[str, str]:
    """Return the node labels whose names and values do not look like secrets."""
    return {
        name: value
        for name, value in sorted((labels or {}).items())
        if _PLAIN.fullmatch(value) and not _SECRET.search(name) and not _RANDOM.search(value)
    }


def routing_labels(labels: Mapping[str, str] | None) -> dict[str, str]:
    """Return Traefik's routing labels. Its other labels can hold credentials."""
    return {
        name: value for name, value in sorted((labels or {}).items()) if _TRAEFIK.fullmatch(name)
    }


def addresses(pairs: Iterable[tuple[str, str]], known: frozenset[str]) -> list[tuple[str, str]]:
    """Extract the addresses of known services, without credentials and paths.

    Args:
        pairs: The name and value of each variable or option.
        known: The lowercase names and aliases of all services.
    """
    named = []
    for key, text in pairs:
        for host, port in hosts_in(text, key):
            plain = host.lower().rstrip(".")
            if plain.removeprefix("tasks.") in known:
                named.append((key, f"tcp://{plain}" + (f":{port}" if port else "")))
                break
    return named
