"""The catalog of instance types in `data/machines.yaml`, which `nodes.GROUP.machine` refers to."""

from __future__ import annotations

from functools import cache
from typing import Any, NamedTuple

from netsim.core.data_files import load_data_table
from netsim.core.units import UnitError, parse_memory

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
    mtu = load_machine_catalog().get(machine or "", {}).get("mtu")
    return int(mtu.value) if mtu else None


def find_guessed_rate(machine: str | None) -> str | None:
    """Return the highest rate that was measured for a type whose `rate` is only a guess."""
    highest = load_machine_catalog().get(machine or "", {}).get("highest_rate")
    return str(highest.value) if highest else None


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
    limit = load_machine_catalog()[name].get("resolver_qps")
    resolver = group.get("resolver")
    if limit and isinstance(resolver, dict | None):
        merged["resolver"] = {"qps": limit.value} | (resolver or {})
    limits = select("idle_timeout", "connections", "internet_pps")
    firewall = group.get("firewall")
    if limits and isinstance(firewall, dict | None):
        merged["firewall"] = limits | (firewall or {})
    return merged


def _matches_instance_type_size(group: dict[str, Any], size: dict[str, Any]) -> bool:
    try:
        return group["cores"] == size["cores"] and (
            "memory" not in size or parse_memory(group["memory"]) == parse_memory(size["memory"])
        )
    except UnitError:  # The schema reports it.
        return False
