"""Finds the settings with which Traefik exits at once, or never passes its health check."""

from __future__ import annotations

import re
from collections.abc import Sequence

from netsim.importers.proxies.config import Directive
from netsim.importers.proxies.source import ProxySource
from netsim.importers.proxies.traefik_options import read_flags, read_static_options
from netsim.scenario.programs import parse_image_version


def find_rejected_option(source: ProxySource, image: str) -> tuple[Directive, str] | None:
    """Return the first option that the Traefik in an image rejects, and the name of its rule."""
    if not re.fullmatch(source.table["official_image"], image):
        return None  # Its tag says nothing about Traefik's version.
    major = parse_image_version(image)[0]
    effective = read_static_options(source)
    flags = read_flags(source)
    for name, rule in source.table["rejected"].items():
        if major < rule.get("since", 0) or major > rule.get("until", major):
            continue
        if rule.get("is_only_for_flags"):
            options = [each for each in flags if each in effective]
        else:
            options = [*flags, *effective]
        for option in options:
            if re.match(rf"(?:{rule['options']})(?:\.|$)", option.name):
                return option, name
    return None


def lacks_ping(source: ProxySource, health_test: Sequence[str], image: str) -> bool:
    """Return whether a health check needs Traefik's `ping` option, and does not get it.

    `traefik healthcheck` is a process of its own. It sees the server's file and variables, but not
    its flags.
    """
    command = " ".join(health_test).lower()
    is_own_command = re.search(r"traefik healthcheck\b", command) is not None
    if not (is_own_command or "/ping" in command) or parse_image_version(image)[0] < 2:
        return False
    if any(name.startswith("TRAEFIK_PING") for name in source.environment):
        return False
    pings = [each for each in read_static_options(source) if re.match(r"ping\b", each.name)]
    is_flag = all(each in read_flags(source) for each in pings)
    return not pings or (is_own_command and is_flag and "--ping" not in command)
