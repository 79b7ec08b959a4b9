"""Finds a health check command that a service's image is certain to have."""

from __future__ import annotations

import re
from collections.abc import Iterator

from netsim.core.data_files import load_data_table
from netsim.importers.stack.call_graph import list_proxies
from netsim.importers.stack.entry_points import pick_public_port
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.service import StackService

_OFFICIAL_IMAGE_PATTERN = re.compile(r"(?:docker\.io/)?(?:library/)?([\w-]+)(?::([\w.-]+))?(@.*)?")


def find_health_probe(stack: Stack, service: StackService) -> list[str] | None:
    """Return the `healthcheck.test` for a service, or None if its commands or port are unknown."""
    port = next(filter(None, _iter_ports(stack, service)), None)
    if port is None:
        return None
    process = service.process
    official = _OFFICIAL_IMAGE_PATTERN.fullmatch(service.base_image)
    image = f"{official[1]}:{official[2] or 'latest'}" if official else ""
    # A script or a launcher can have a PATH that a health check lacks.
    command = str(service.arguments[0].value) if service.arguments else ""
    if not process.arguments or process.arguments[0] != command:
        command = ""
    for probe in load_data_table("health_probes.yaml").values():
        is_known_image = re.fullmatch(probe["images"], image)
        if is_known_image or re.fullmatch(probe.get("commands", "(?!)"), command):
            return ["CMD", *(word.replace("PORT", str(port)) for word in probe["test"])]
    return None


def _iter_ports(stack: Stack, service: StackService) -> Iterator[int | None]:
    """Yield the ports to which requests are sent. `EXPOSE` is no evidence: it has no effect."""
    for proxy in list_proxies(stack).values():
        if call := proxy.get_call(service.name):
            yield call.servers[service.name].port
    for key, node in service.get_mapping_at_path("labels").items():
        if key.lower().endswith(".loadbalancer.server.port") and str(node.value).isdecimal():
            yield int(str(node.value))
    if published := pick_public_port(service):
        yield published.target
    address = re.compile(rf"(?://|@){re.escape(service.name)}:(\d{{2,5}})\b")
    for caller in stack.services.values():
        for value in caller.variables.values():
            yield from map(int, address.findall(value.words[0]))
