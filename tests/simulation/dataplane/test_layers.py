"""Tests the rules for the layers of the handlers that an import contract cannot see."""

from __future__ import annotations

import ast
from functools import cache
from pathlib import Path

import pytest

from netsim.core.jit import code_cache
from netsim.simulation.dataplane import handlers, tables
from netsim.simulation.dataplane.handlers import dispatch
from netsim.simulation.dataplane.handlers.engine import upcalls
from netsim.simulation.dataplane.handlers.engine.registry import Event

LOWER_LAYERS = ["engine", "cpu", "devices", "transport"]
#: By the layer that reports and the one that takes the report.
ALLOWED_UPCALLS = {
    ("engine", "application"): "retain_owner release_owner",
    ("cpu", "application"): "work_admitted work_finished cancel_if_abandoned",
    ("devices", "transport"): "delivered dropped partly_dropped rejected transmitted",
    ("devices", "application"): "retain_owner release_owner",
    ("transport", "application"): "connected failed received readable reclaimed written reset "
    "syn_lost syn_resent work_finished retain_owner",
}
#: The rows of tasks and hosts also hold what their kernel knows: listening ports and cgroups.
SHARED_TABLES = {"servers", "external_hosts", "task_limits", "cpu_quotas", "int_lists"}
APPLICATION_FIELDS = {
    *(tables.ApplicationTables.FIELDS.keys() - SHARED_TABLES),
    *(name for name in tables.RunState.FIELDS if "request" in name or "attempt" in name),
    "pool_slots",
    "subchannels",
    "app",
}
APPLICATION_TYPES = {
    "AttemptId",
    "ClientId",
    "RequestId",
    "RequestAttempt",
    "ClientRow",
    "RequestRow",
}


@cache
def list_nodes(layer: str) -> list[ast.AST]:
    paths = (Path(handlers.__file__).parent / layer).rglob("*.py")
    return [node for path in paths for node in ast.walk(ast.parse(path.read_bytes()))]


def find_attributes(layer: str, of: str | None = None) -> set[str]:
    """Return the attributes that a layer uses, of the object with a given name or of any."""
    nodes = (node for node in list_nodes(layer) if isinstance(node, ast.Attribute))
    return {node.attr for node in nodes if of in (None, getattr(node.value, "id", ""))}


def get_layer(function: object) -> str:
    return function.__module__.removeprefix(f"{handlers.__name__}.").partition(".")[0]


@pytest.mark.parametrize("layer", LOWER_LAYERS)
def test_lower_layer_uses_no_row_of_the_application(layer: str) -> None:
    imported = {node.name for node in list_nodes(layer) if isinstance(node, ast.alias)}
    assert not (find_attributes(layer) | imported) & (APPLICATION_FIELDS | APPLICATION_TYPES)


@pytest.mark.parametrize("layer", [*LOWER_LAYERS, "application"])
def test_layer_names_no_event_of_a_higher_one(layer: str) -> None:
    layers = [*LOWER_LAYERS, "application"]
    used = {get_layer(getattr(Event, name).handler) for name in find_attributes(layer, "Event")}
    assert used <= set(layers[: layers.index(layer) + 1])


def test_layers_report_upward_only_what_is_listed() -> None:
    found: dict[tuple[str, str], set[str]] = {}
    for layer in LOWER_LAYERS:
        for name in find_attributes(layer, "upcalls"):
            # An upcall without an implementation shows up as a report to `engine`.
            if (receiver := get_layer(getattr(upcalls, name))) != layer:
                found.setdefault((layer, receiver), set()).add(name)
    assert found == {layers: set(names.split()) for layers, names in ALLOWED_UPCALLS.items()}


def test_second_implementation_of_an_upcall_is_rejected() -> None:
    with pytest.raises(TypeError):
        upcalls.implements(upcalls.connected)


def test_cached_code_of_a_caller_depends_on_the_implementations() -> None:
    key = code_cache.hash_module_and_imports(upcalls.__name__)
    assert key == code_cache.hash_module_and_imports(dispatch.__name__)
