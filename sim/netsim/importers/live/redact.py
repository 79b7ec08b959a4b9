"""Filters labels and variables so that no secret is written to a file."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping

from netsim.core.secrets import SECRET_NAME_PATTERN, TOKEN_PATTERN
from netsim.importers.stack.addresses import find_hosts_and_ports_in_setting

_HARMLESS_VALUE_PATTERN = re.compile(r"[\w.:/-]{0,40}")
_TRAEFIK_ROUTING_LABEL_PATTERN = re.compile(
    r"traefik\.(enable|http\.routers\.[\w@-]+\.rule|http\.services\.[\w@-]+\..*server\.port"
    r"|(docker|swarm)\.lbswarm|http\.middlewares\.[\w-]+\.retry\.\w+"
    r"|http\.services\.[\w@-]+\.loadbalancer\.healthcheck\.(interval|timeout))",
    re.IGNORECASE,
)


def drop_secret_labels(labels: Mapping[str, str] | None) -> dict[str, str]:
    """Return the node labels whose names and values do not look like secrets."""
    return {
        name: value
        for name, value in sorted((labels or {}).items())
        if _HARMLESS_VALUE_PATTERN.fullmatch(value)
        and not SECRET_NAME_PATTERN.search(name)
        and not TOKEN_PATTERN.search(value)
    }


def select_routing_labels(labels: Mapping[str, str] | None) -> dict[str, str]:
    """Keep only the Traefik labels that define routing, since other labels can hold passwords.

    Of a router's middlewares, only those that retry are kept. They are recognized by a label of
    the same service or by their name.
    """
    selected = {}
    for name, value in sorted((labels or {}).items()):
        if _TRAEFIK_ROUTING_LABEL_PATTERN.fullmatch(name):
            selected[name] = value
        elif name.lower().endswith(".loadbalancer.healthcheck.path"):
            selected[name] = "/"  # The real path can hold a token.
        elif re.fullmatch(r"traefik\.http\.routers\.[\w@-]+\.middlewares", name):
            retrying = [
                each
                for each in re.findall(r"([\w-]+)(?:@\w+)?", value)
                if "retry" in each
                or f"traefik.http.middlewares.{each}.retry.attempts" in (labels or {})
            ]
            selected |= {name: ",".join(retrying)} if retrying else {}
    return selected


def extract_service_addresses(
    pairs: Iterable[tuple[str, str]], known: frozenset[str]
) -> list[tuple[str, str]]:
    """Extract the addresses of known services, without credentials and paths.

    `pairs` are names and values, and `known` has the lowercase names and aliases of all services.
    """
    named = []
    for key, text in pairs:
        for host, port in find_hosts_and_ports_in_setting(text, key):
            plain = host.lower().rstrip(".")
            if plain.removeprefix("tasks.") in known:
                named.append((key, f"tcp://{plain}" + (f":{port}" if port else "")))
                break
    return named
