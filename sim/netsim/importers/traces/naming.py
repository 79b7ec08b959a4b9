"""Matches the names in traces to the services of a stack, and names routes for a scenario."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection
from functools import lru_cache

from netsim.importers.stack.host_names import (
    map_aliases_to_services,
)
from netsim.importers.stack.importer import ImportedStack
from netsim.importers.stack.names import sanitize_name
from netsim.importers.stack.programs import identify_service
from netsim.importers.traces.callees import ServiceNamer
from netsim.importers.traces.requests import Endpoint
from netsim.scenario.programs import identify_program


def build_service_namer(imported: ImportedStack | None) -> ServiceNamer:
    """Return a function that maps a service or host name in traces to a name in the scenario.

    A service of the `imported` stack matches by its name, an alias or `OTEL_SERVICE_NAME`. A
    product name such as "redis" matches the stack's only service that runs it. A name without a
    match is kept, with invalid characters replaced.
    """
    services = imported.stack.services if imported else {}
    aliases = map_aliases_to_services(imported.stack) if imported else {}
    for name, service in services.items():
        aliases.setdefault(_normalize_service_name(name), name)
        if declared := service.get_text_at_path("environment", "OTEL_SERVICE_NAME"):
            aliases.setdefault(declared.lower(), name)
    programs = {name: identify_service(service) for name, service in services.items()}

    @lru_cache(maxsize=4096)
    def name_service(given: str, system: str) -> str:
        host = given.lower().removeprefix("tasks.")
        without_stack_name = host.partition("_")[2]
        spellings = host, _normalize_service_name(host), without_stack_name
        match = next((aliases[each] for each in spellings if each in aliases), None)
        if match is None and given == system:
            wanted = identify_program(system)
            stores = [name for name, each in programs.items() if each.role == wanted.role]
            same = [name for name in stores if programs[name].product == wanted.product]
            same = same or [name for name in stores if programs[name].name == wanted.name != ""]
            match = same[0] if wanted.is_stateful and len(same) == 1 else None
        if imported is not None and match is not None:
            return imported.names[match]
        valid = sanitize_name(given[:55], "unknown")
        return f"{valid}-service" if valid in ("outside", "leader", "localhost") else valid

    return name_service


def _normalize_service_name(name: str) -> str:
    """Reduce names such as `cart-service`, `CartService` and `cart` to the same text."""
    return re.sub(r"[^a-z0-9]|service$|svc$", "", name.lower()) or name


def name_routes(endpoints: Collection[Endpoint]) -> dict[Endpoint, str]:
    """Return the route name to use in a scenario for each traced route and HTTP method.

    The name is the path. If a path has several methods, all but GET get a suffix: `/cart:POST`.
    """
    counts = Counter(endpoint[:2] for endpoint in endpoints)
    return {
        endpoint: endpoint.route
        if counts[endpoint[:2]] == 1 or endpoint.method == "GET"
        else f"{endpoint.route}:{re.sub(r'[^A-Z]', '', endpoint.method)[:10] or 'other'}"
        for endpoint in endpoints
    }
