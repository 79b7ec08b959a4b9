"""Checks stack files as if they had the values of the scenario that is simulated.

The checks read a stack's YAML, so each setting in which the scenario differs is written into a copy
of it. No check needs to know where a value comes from.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from pydantic import ValidationError

from netsim.core.time_units import PS_PER_S
from netsim.importers.stack.call_graph import StackCall, infer_calls
from netsim.importers.stack.lint import FINDINGS_SOLVED_BY_REPLICATION, collect_findings
from netsim.importers.stack.loader import Stack
from netsim.importers.stack.names import name_network
from netsim.importers.stack.nodes import list_unschedulable_services
from netsim.importers.stack.normalize import get_mapping_entries, make_entry
from netsim.importers.stack.replica_sets import list_replica_sets
from netsim.importers.stack.service import StackService
from netsim.importers.stack.several_stacks import get_network_name
from netsim.scenario.findings import Finding
from netsim.scenario.ignore_rules import IgnoreRule
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import ServiceSpec
from netsim.scenario.yaml_tree import YamlEntry, YamlNode

#: A search tries few distinct values of a service at a time.
MAX_KEPT_RESULTS = 64
#: The keys of a service that `_list_settings` reads.
_CHECKED_KEYS = (
    "mode",
    "replicas",
    "update_config",
    "restart_policy",
    "placement",
    "healthcheck",
    "ports",
    "networks",
    "image",
    "storage",
)
#: This is no key of a stack file.
_HAS_OWN_DATA = ("storage",)
_REPLICAS = ("deploy", "replicas")
_NETWORKS = ("networks",)
_CONSTRAINTS = ("deploy", "placement", "constraints")

_Path = tuple[str, ...]


class _Change(NamedTuple):
    """A value of the scenario, at its path in a service of the stack."""

    service: str
    path: _Path
    value: Any
    location: tuple[str, int]


class StackChecker:
    """Returns the findings of a stack for any scenario that includes it.

    Attributes:
        as_written: The findings for the files' own values.
    """

    def __init__(
        self,
        stack: Stack,
        calls: Sequence[StackCall],
        known: Sequence[Finding],
        names: Mapping[str, str],
        written: Mapping[str, Mapping[_Path, Any]],
    ) -> None:
        """Check the files as they are.

        Args:
            stack: The files, with the scenario's ignore rules.
            calls: The calls between their services.
            known: What reading and translating them has found.
            names: The name in the scenario of each service.
            written: The result of `read_written_settings`.
        """
        self._stack = stack
        self._known = tuple(known)
        self._names = names
        self._written = written
        self._unschedulable = list_unschedulable_services(stack)
        self._own_members = {names[x] for each in list_replica_sets(stack) for x in each.members}
        self._results: dict[str, tuple[Finding, ...]] = {}
        self.as_written = tuple(collect_findings(stack, calls, known))

    def __call__(self, scenario: Scenario) -> tuple[Finding, ...]:
        """Return the findings. They are the same object for the same values."""
        changes = list(self._iter_changes(scenario))
        if not changes:
            return self.as_written
        key = repr(changes)
        if key not in self._results:
            if len(self._results) >= MAX_KEPT_RESULTS:
                self._results.clear()
            stack = _apply_changes(self._stack, changes)
            findings = collect_findings(stack, infer_calls(stack), self._known)
            if not scenario.are_nodes_assumed:  # Their labels are known.
                findings = [each for each in findings if each.code != "missing-node-label"]
            self._results[key] = tuple(findings)
        return self._results[key]

    def _iter_changes(self, scenario: Scenario) -> Iterator[_Change]:
        members = {name for each in scenario.replica_sets.values() for name in each.members}
        members -= self._own_members
        for service, name in self._names.items():
            if name not in scenario.services:
                continue
            written = self._written[name]
            settings = _list_settings(scenario.services[name])
            if service in self._unschedulable and not settings[_REPLICAS]:
                del settings[_REPLICAS]  # An import has no other way to leave its tasks pending.
            if name in members:
                settings[_HAS_OWN_DATA] = False
            for path, value in settings.items():
                if _is_changed(path, written.get(path), value):
                    keys = path[1:] if path[0] == "deploy" else path
                    location = scenario.get_location(("services", name, *keys))
                    yield _Change(service, path, value, location)


def turn_services_on_and_off(
    stack: Stack, names: Mapping[str, str], written: Scenario, scenario: Scenario
) -> Stack | None:
    """Return a copy of a stack with the replicas that options have set to or from zero.

    That decides which calls and entry points an import finds. The result is None if no service
    differs in this way. `written` is the scenario without the options, in which a service that
    cannot run has no replicas. `names` has the name in both of each service.
    """
    changes = []
    for service, name in names.items():
        spec = scenario.services.get(name)
        if spec is None or spec.is_global or spec.replicas == written.services[name].replicas:
            continue
        if bool(spec.replicas) != stack.services[service].has_tasks:
            location = scenario.get_location(("services", name, "replicas"))
            changes.append(_Change(service, _REPLICAS, spec.replicas, location))
    return _apply_changes(stack, changes) if changes else None


def read_written_settings(
    services: Mapping[str, YamlEntry],
) -> dict[str, dict[_Path, Any]]:
    """Return the checked settings of translated services, before a scenario is merged over them."""
    written: dict[str, dict[_Path, Any]] = {}
    for name, entry in services.items():
        given = get_mapping_entries(entry.value)
        values = {key: given[key].value.to_python() for key in _CHECKED_KEYS if key in given}
        try:
            written[name] = _list_settings(ServiceSpec.model_validate(values))
        except ValidationError:  # The scenario has to replace the value, or it does not load.
            written[name] = {}
    return written


def _list_settings(spec: ServiceSpec) -> dict[_Path, Any]:
    """Return the values that the checks read, by their path in a stack file."""
    restarts = spec.restart_policy
    check = spec.enabled_healthcheck
    ports = [
        {"target": x.target, "published": x.published, "protocol": x.protocol, "mode": x.mode}
        for x in spec.ports
    ]
    return {
        ("deploy", "mode"): spec.mode,
        _REPLICAS: None if spec.is_global else spec.replicas,
        ("deploy", "update_config", "order"): spec.update_config.order,
        ("deploy", "update_config", "parallelism"): spec.update_config.parallelism,
        ("deploy", "restart_policy", "condition"): restarts.condition,
        ("deploy", "restart_policy", "max_attempts"): restarts.max_attempts,
        ("deploy", "restart_policy", "delay"): _format_duration(restarts.delay),
        ("deploy", "restart_policy", "window"): _format_duration(restarts.window),
        ("deploy", "placement", "max_replicas_per_node"): spec.placement.max_replicas_per_node,
        _CONSTRAINTS: list(spec.placement.constraints),
        ("healthcheck", "disable"): check is None,
        ("healthcheck", "start_period"): _format_duration(check.start_period if check else 0),
        ("ports",): ports,
        ("image",): spec.image.name if "name" in spec.image.model_fields_set else None,
        _NETWORKS: sorted(map(str, spec.networks)),
        _HAS_OWN_DATA: spec.storage not in ("none", "replicated"),
    }


def _format_duration(duration_ps: int) -> str | None:
    return f"{duration_ps / PS_PER_S:f}s" if duration_ps else None


def _is_changed(path: _Path, written: Any, value: Any) -> bool:
    if path == _CONSTRAINTS:  # A scenario has its own names for the nodes.
        return _hide_hostnames(written or ()) != _hide_hostnames(value)
    if path == ("image",):  # The files do not show what another image runs.
        return written is None and value is not None
    return bool(written != value)


def _hide_hostnames(constraints: Sequence[str]) -> list[str]:
    return [x.rpartition(" ")[0] if x.startswith("node.hostname") else x for x in constraints]


def _apply_changes(stack: Stack, changes: Sequence[_Change]) -> Stack:
    """Return a copy of a stack, and of each of its parts, with the changes."""
    rules = [
        IgnoreRule(code, each.service)
        for each in changes
        if each.path == _HAS_OWN_DATA and not each.value
        for code in FINDINGS_SOLVED_BY_REPLICATION
    ]
    changes = [each for each in changes if each.path != _HAS_OWN_DATA]
    parts = {}
    origins: dict[str, Stack] = {}
    for prefix, part in stack.parts.items():
        own = [
            each._replace(service=each.service.removeprefix(f"{prefix}_"))
            for each in changes
            if stack.origins[each.service] is part
        ]
        parts[prefix] = replace(
            part, services=_change_services(part, own, partial(_name_in, stack, prefix))
        )
        origins |= {name: parts[prefix] for name, each in stack.origins.items() if each is part}
    return replace(
        stack,
        services=_change_services(stack, changes, partial(name_network, stack)),
        parts=parts,
        origins=origins,
        ignore_rules=[*stack.ignore_rules, *rules],
    )


def _change_services(
    stack: Stack, changes: Sequence[_Change], to_name: Callable[[str], str]
) -> dict[str, StackService]:
    services = dict(stack.services)
    for name, path, value, location in changes:
        service = services[name]
        place = YamlNode(*location, 1, None)
        node = service.node
        if path == _NETWORKS:
            keys = _find_network_keys(stack, value, to_name)
            value = {key: service.networks.get(key) for key in keys}
        elif path == ("healthcheck", "disable") and value:  # Docker refuses it with a test.
            node = _write(node, ("healthcheck",), make_entry(place, {}))
        elif path == ("healthcheck", "disable"):
            test = [*service.health_test] if service.health_test[1:] else ["CMD", "true"]
            node = _write(node, ("healthcheck", "test"), make_entry(place, test))
        node = _write(node, path, make_entry(place, value))
        services[name] = replace(service, entry=replace(service.entry, value=node))
        if path != ("image",):
            services[name].program_cache.extend(service.program_cache)
    return services


def _name_in(whole: Stack, prefix: str, key: str) -> str:
    """Return the name in the scenario of a network of one of several stacks."""
    return name_network(whole, get_network_name(prefix, whole.parts[prefix], key))


def _find_network_keys(
    stack: Stack, names: Sequence[str], to_name: Callable[[str], str]
) -> list[str]:
    """Return the keys by which a stack knows some networks of the scenario."""
    keys = {"default", *stack.resources_by_section["networks"]}
    keys.update(key for each in stack.services.values() for key in each.networks)
    by_name = {to_name(key): key for key in sorted(keys)}
    return [by_name.get(name, name) for name in names]


def _write(node: YamlNode, path: _Path, entry: YamlEntry) -> YamlNode:
    """Return a copy of a mapping with an entry at a path. One without a value removes the key."""
    entries = dict(get_mapping_entries(node))
    key = path[0]
    if path[1:]:
        parent = entries.get(key) or entry.with_value({})
        entries[key] = replace(parent, value=_write(parent.value, path[1:], entry))
    elif entry.value.value is None:
        entries.pop(key, None)
    else:
        entries[key] = entry
    return node.with_value(entries)
