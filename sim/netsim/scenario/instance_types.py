"""The catalog of instance types in `data/machines.yaml`, which `nodes.GROUP.machine` refers to."""

from __future__ import annotations

import re
from collections.abc import Sequence
from functools import cache
from typing import Any, NamedTuple

from netsim.core.data_files import load_data_table
from netsim.core.units import UnitError, parse_memory

DEFAULT_ARCHITECTURE = "x86_64"
#: The sections of a node group that describe a provider's network, with their keys in the catalog.
_PROPERTIES_BY_SECTION = {
    "resolver": {"qps": "resolver_qps"},
    "firewall": {key: key for key in ("idle_timeout", "reopens", "connections", "internet_pps")},
    "public": {key: f"public_{key}" for key in ("rate", "mtu", "idle_timeout")},
}
_OPTIONAL_LIMITS = {
    *(("nic", key) for key in ("burst", "flow_rate", "inbound_rate")),
    *((name, key) for name, keys in _PROPERTIES_BY_SECTION.items() for key in keys),
} - {("firewall", "reopens")}
#: The keys of a node group that describe its hardware, with the catalog's name for each.
_PROPERTY_BY_PATH = {
    ("cpu_baseline",): "cpu_baseline",
    ("cpu_model",): "cpu_model",
    ("nic", "rate"): "rate",
    ("nic", "burst"): "baseline",
}


class InstanceTypeProperty(NamedTuple):
    """One property of an instance type.

    Attributes:
        value: The value in scenario notation, such as "10Gbit".
        source: Where the value comes from.
        confidence: "high", "medium" or "low".
    """

    value: Any
    source: str
    confidence: str


@cache
def load_machine_catalog() -> dict[str, dict[str, InstanceTypeProperty]]:
    """Return the properties of each instance type, by its name.

    Every type has `cores` and `rate`. The head of the data file lists the other properties.
    """
    data = load_data_table("machines.yaml")
    return {
        name: {
            key: InstanceTypeProperty(value, data["sources"][source], confidence)
            for key, (value, source, confidence) in (
                data["providers"].get(name.partition("/")[0], {}) | properties
            ).items()
        }
        for name, properties in data["machines"].items()
    }


def get_provider_mtu_bytes(machine: str | None) -> int | None:
    """Return the MTU of an instance type's network, if the catalog knows it."""
    mtu = get_property(machine, "mtu")
    return int(mtu.value) if mtu else None


def get_property(machine: str | None, key: str) -> InstanceTypeProperty | None:
    """Return a property of an instance type, if the catalog has both."""
    return load_machine_catalog().get(machine or "", {}).get(key)


def is_guessed(machine: str | None, key: str) -> bool:
    """Return whether the catalog has a property of an instance type only with low confidence."""
    known = get_property(machine, key)
    return known is not None and known.confidence == "low"


def get_uncapped_rate() -> str:
    """Return the rate of a machine whose guessed `rate` turns out to be no limit."""
    return str(load_data_table("machines.yaml")["uncapped_rate"]["value"])


def get_architecture(machine: str | None) -> str:
    """Return what `node.platform.arch` is on an instance type."""
    arch = get_property(machine, "arch")
    return str(arch.value) if arch else DEFAULT_ARCHITECTURE


def find_orderable_type(machine: str) -> str:
    """Return an instance type itself, or its successor if it can no longer be ordered."""
    successor = get_property(machine, "superseded_by")
    return find_orderable_type(successor.value) if successor else machine


def list_family(machine: str) -> list[str]:
    """Return the types that can be ordered in place of one, and that differ only in their size."""
    family = _name_family(find_orderable_type(machine))
    names = (name for name in load_machine_catalog() if find_orderable_type(name) == name)
    return [name for name in names if _name_family(name) == family]


def _name_family(machine: str) -> str:
    """Remove the size from a name such as `aws/c5.xlarge`, `azure/D4s_v6` or `hetzner/cpx32`."""
    if "_" in machine:
        return re.sub(r"\d+", "", machine, count=1)
    match = re.match(r"[^.]+\.|[^-]+-|\D+", machine)
    return match[0] if match else machine


def is_turned_off_by_null(path: Sequence[object]) -> bool:
    """Return whether `null` at a key path is a value, which overrides the limit of a `machine`."""
    return path[:1] == ("nodes",) and tuple(path[2:]) in _OPTIONAL_LIMITS


def list_replaced_keys(old: object, new: object) -> list[tuple[str, ...]]:
    """Return the keys of a node group that no longer hold when its `machine` changes.

    A value for a property in which the two types agree, such as a measured rate, still holds.
    """
    catalog = load_machine_catalog()
    if old == new or str(new) not in catalog:
        return []
    before, after = (catalog.get(str(name), {}) for name in (old, new))
    changed = [path for path, key in _PROPERTY_BY_PATH.items() if before.get(key) != after.get(key)]
    return [("cores",), ("memory",), ("price",), *changed]


def apply_machine_defaults(group: dict[str, Any]) -> dict[str, Any]:
    """Fill in a node group's omitted settings from the instance type that `machine` names.

    Nothing is added if the instance type is unknown. Its price applies only if the group keeps its
    cores and memory. A `nic.rate` of the group's own holds for both directions.
    """
    name = group.get("machine")
    if not isinstance(name, str) or name not in load_machine_catalog():
        return group

    def select(*keys: str) -> dict[str, Any]:
        properties = load_machine_catalog()[name]
        return {key: properties[key].value for key in keys if key in properties}

    merged = select("cores", "cpu_baseline", "cpu_model", "memory") | group
    if _matches_instance_type_size(merged, select("cores", "memory")):
        merged = select("price") | merged
    nic = group.get("nic")
    if isinstance(nic, dict | None):
        nic_defaults = select("rate", "flow_rate", "offloads", "mtu")
        if "rate" not in (nic or {}):
            nic_defaults |= select("inbound_rate")
        if burst := select("baseline", "credit"):
            nic_defaults["burst"] = burst
        merged["nic"] = nic_defaults | (nic or {})
    for section, keys in _PROPERTIES_BY_SECTION.items():
        known = select(*keys.values())
        defaults = {key: known[each] for key, each in keys.items() if each in known}
        if defaults and isinstance(group.get(section), dict | None):
            merged[section] = defaults | (group.get(section) or {})
    return merged


def _matches_instance_type_size(group: dict[str, Any], size: dict[str, Any]) -> bool:
    try:
        return group["cores"] == size["cores"] and (
            "memory" not in size or parse_memory(group["memory"]) == parse_memory(size["memory"])
        )
    except UnitError:  # The schema reports it.
        return False
