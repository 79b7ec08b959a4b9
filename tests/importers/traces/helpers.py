"""Builds small traces by hand, and imports traces."""

from __future__ import annotations

import json
from functools import cache
from itertools import count
from pathlib import Path
from typing import Any

from netsim.importers.stack.importer import ImportedStack
from netsim.importers.traces.application import TracedApplication, read_traces
from netsim.importers.traces.importer import import_traces
from netsim.importers.traces.naming import build_service_namer
from tests.helpers import REPO_ROOT

RECORDINGS = REPO_ROOT / "tests/data/traces"
INTERNAL, SERVER, CLIENT, PRODUCER, CONSUMER = range(1, 6)
Node = dict[str, Any]


def import_files(*paths: Path, base: ImportedStack | None = None, **options: Any) -> ImportedStack:
    """Import traces, with the codes of the notes in place of their text."""
    return import_traces(paths, base, render=lambda message: message.code, **options)


@cache
def import_recording(name: str) -> ImportedStack:
    """Import a file in `tests/data/traces`. Do not modify the result."""
    return import_files(RECORDINGS / f"{name}.gz")


def count_calls(imported: ImportedStack) -> dict[str, dict[str, float]]:
    """Return the calls per request of each route, by target."""
    return {
        service + route: {call["to"]: call["per_request"] for call in settings["calls"]}
        for service, routes in imported.routes_by_service.items()
        for route, settings in routes.items()
    }


def get_route(imported: ImportedStack, service: str, route: str) -> dict[str, Any]:
    """Return the settings of a route in the generated scenario."""
    routes: Any = imported.draft.services[service]["routes"]
    return dict(routes[route])


def span(kind: int, name: str, times_ms: tuple[float, float], *children: Node, **keys: Any) -> Node:
    """Describe a span. Most keys are attributes, with `_` for a dot and `__` for an underscore."""
    return {"kind": kind, "name": name, "times_ms": times_ms, "children": children, "keys": keys}


def server(service: str, route: str, times_ms: tuple[float, float], *children: Node) -> Node:
    """Describe the server span of a GET request."""
    keys = {"service": service, "http_method": "GET", "http_route": route}
    return span(SERVER, f"GET {route}", times_ms, *children, **keys)


def get(target: str, times_ms: tuple[float, float], **keys: object) -> Node:
    """Describe a call to a target such as `api/items`, with its server span."""
    service, _, route = target.partition("/")
    callee = server(service, f"/{route}", times_ms)
    return span(CLIENT, "GET", times_ms, callee, http_url=f"http://{target}", **keys)


def query(times_ms: tuple[float, float], *children: Node, **keys: object) -> Node:
    """Describe a query to MySQL."""
    return span(CLIENT, "SELECT", times_ms, *children, **{"db_system": "mysql", **keys})


def queue_calls(count: int) -> Node:
    """Describe a request whose calls keep five workers in two containers busy, while some wait."""
    calls = []
    for number in range(5 + count):
        start_ms = 10 * (number // 5) + number % 5
        times_ms = start_ms, start_ms + 10
        callee = span(SERVER, "GET /a", times_ms, service="api", container_id=number % 2)
        calls.append(span(CLIENT, "GET", (0, times_ms[1]), callee))
    return server("web", "/", (0, 90), *calls)


def write_traces(path: Path, roots: list[Node]) -> Path:
    """Write one trace for each root as OTLP JSON lines. The traces start one second apart."""
    ids = count(1)

    def iter_batches(node: Node, trace: int, parent_id: str, service: str) -> Any:
        keys = dict(node["keys"])
        service = keys.pop("service", service)
        span_id = f"{next(ids):016x}"
        start, end = (int((1000 * trace + ms) * 1e6) + 10**18 + 1 for ms in node["times_ms"])
        fields = {
            "traceId": f"{trace:032x}",
            "spanId": span_id,
            "parentSpanId": keys.pop("parent", parent_id),
            "name": node["name"],
            "kind": node["kind"],
            "traceState": keys.pop("state", ""),
            "startTimeUnixNano": str(start),
            "endTimeUnixNano": str(end),
            "status": {"code": 2 * keys.pop("failed", 0)},
        }
        scope = {"name": keys.pop("scope", "")}
        fields["attributes"] = [
            {"key": key.replace("_", ".").replace("..", "_"), "value": {"stringValue": str(value)}}
            for key, value in keys.items()
        ]
        resource = {"attributes": [{"key": "service.name", "value": {"stringValue": service}}]}
        yield {"resource": resource, "scopeSpans": [{"scope": scope, "spans": [fields]}]}
        for child in node["children"]:
            yield from iter_batches(child, trace, span_id, service)

    lines = [
        json.dumps({"resourceSpans": [batch]}) + "\n"
        for trace, root in enumerate(roots, 1)
        for batch in iter_batches(root, trace, "", "")
    ]
    path.write_text("".join(reversed(lines)))
    return path


def read_roots(folder: Path, roots: list[Node]) -> TracedApplication:
    """Analyze one trace for each root, without building a scenario."""
    return read_traces([write_traces(folder / "traces.jsonl", roots)], build_service_namer(None))
