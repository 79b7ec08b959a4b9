"""Gives the services that users call their own workloads, for `netsim import`.

A workload enters where the stack's users do, and names the proxy's route to its service.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from netsim.core.errors import EngineError
from netsim.core.units import format_events_per_second
from netsim.importers.stack.estimates import describe_equal_split
from netsim.importers.stack.importer import ImportedStack
from netsim.importers.stack.proxies import list_proxies
from netsim.scenario.assumptions import EXTERNAL_PROXY_SERVICE_NAME
from netsim.scenario.problems import suggest_valid_names
from netsim.scenario.schema.targets import Target


def set_service_loads(
    imported: ImportedStack, rps: Mapping[str, float], sessions: Mapping[str, int]
) -> None:
    """Add a workload for each service. Any rate replaces the workloads that the import has guessed.

    Args:
        imported: The import, which is changed.
        rps: The requests per second that users send to each service.
        sessions: The websockets that they keep open to each.

    Raises:
        EngineError: Users cannot reach one of the services.
    """
    if not (rps or sessions):
        return
    draft = imported.draft
    ways = _list_ways_in(imported)
    if unknown := [name for name in (*rps, *sessions) if name not in ways]:
        hint = suggest_valid_names(unknown[0], ways, "services", "possible")
        help = hint or 'add "x-netsim: {role: app}" to a service that users call'
        raise EngineError(f"no published port or route leads to {', '.join(unknown)}: {help}")
    if rps:
        for name, settings in list(draft.external_load.items()):
            del draft.load[name]
            draft.remove_assumptions(f"load.{name}")
            remark = describe_equal_split(Target.parse_url(settings["to"]).name)
            draft.header_comment_sentences = [
                each for each in draft.header_comment_sentences if each != remark
            ]
    for name, rate in rps.items():
        draft.load[f"users-of-{name}"] = ways[name] | {"rate": format_events_per_second(rate)}
    for name, count in sessions.items():
        way = {key: ways[name][key] for key in ("from", "to", "route") if key in ways[name]}
        draft.load[f"sessions-of-{name}"] = way | {"sessions": count}


def _list_ways_in(imported: ImportedStack) -> dict[str, dict[str, Any]]:
    """Return the settings of a workload for each entry point, and for each backend of one."""
    draft = imported.draft
    names = imported.names
    proxies = {names[x] for x in list_proxies(imported.stack) if x in names}
    proxies.add(EXTERNAL_PROXY_SERVICE_NAME)
    ways = {}
    for settings in draft.external_load.values():
        entry = Target.parse_url(settings["to"]).name
        ways[entry] = settings
        routes = draft.services[entry].get("routes") or {}
        for route in routes:
            ways.setdefault(route.removeprefix("/"), {**settings, "route": route})
        backends = draft.list_callees(entry)
        if not routes and len(backends) == 1 and entry in proxies:
            ways.setdefault(backends[0], settings)
    return ways
