"""Software presets: the default behavior of well-known programs such as nginx or PostgreSQL.

Each preset is a file in `data/software`. A service selects one with `software` or by its image
name. The preset supplies values only for keys that the scenario omits.

A file has a `description`, the `images` that it matches, the `measured_on` version, and entries
such as `work.backlog`. Each entry has a `source` and one of:

- `value`: the value in scenario notation. `never` stands for no value.
- `after_last_request`: a shutdown time that starts when the last request has finished.
- `per_core` and `extra`: a count that depends on the number of CPU cores.
"""

from __future__ import annotations

import re
from functools import cache
from importlib.resources import files
from typing import Any

import yaml

from netsim.core.time_units import PS_PER_S
from netsim.core.units import parse_duration
from netsim.scenario.call_graph import (
    RequestFanOut,
    iter_calls,
    resolve_target_to_endpoint,
    transform_calls,
    transform_endpoints,
)
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import EndpointSpec
from netsim.scenario.schema.software import (
    DISABLED_PRESET_NAME,
    AppliedPreset,
    PresetValue,
    list_presets,
)
from netsim.scenario.schema.types import SchemaModel
from netsim.scenario.schema.work import TASKS_DNS_PREFIX, CallSpec

#: A graceful shutdown waits for the last request. That wait is estimated as this multiple of the
#: mean work per request, which covers all but 1 in 20,000 if the work is exponential.
DRAIN_TIME_TO_MEAN_WORK_RATIO = 10
MIN_DRAIN_TIME_PS = PS_PER_S

#: Entries of a preset by key.
_PresetEntriesByKey = dict[str, dict[str, Any]]


@cache
def _read_preset_file(name: str) -> str:
    return (files("netsim") / "data" / "software" / f"{name}.yaml").read_text(encoding="utf-8")


@cache
def load_preset(name: str) -> dict[str, Any]:
    """Load a software preset: the default settings for a known program such as nginx."""
    loader = getattr(yaml, "CSafeLoader", yaml.SafeLoader)
    return dict(yaml.load(_read_preset_file(name), loader))


@cache
def find_preset_for_image(image: str) -> str | None:
    """Return the name of the preset that matches an image reference, or None.

    The registry, owner and digest are ignored. A preset's `php:fpm` matches any `php` image with
    `fpm` as a part of its tag.
    """
    repository, _, tag = image.partition("@")[0].rpartition("/")[2].lower().partition(":")
    names = {repository, *(f"{repository}:{part}" for part in re.split(r"[-_.]", tag) if part)}
    # Most images have no preset. A substring search rules that out without parsing any YAML.
    candidates = (preset for preset in list_presets() if repository in _read_preset_file(preset))
    return next(
        (preset for preset in candidates if names & set(load_preset(preset)["images"])), None
    )


def apply_presets(scenario: Scenario) -> Scenario:
    """Fill in omitted service and container settings with the defaults of known software.

    For example, a service with an nginx image gets the defaults of nginx. The returned scenario
    lists the added values in `applied_presets`.
    """
    applied: list[AppliedPreset] = []
    result = transform_endpoints(
        scenario, lambda name, spec: _apply_preset(scenario, name, spec, applied)
    )
    result._presets = tuple(applied)
    return result if applied else scenario


def _apply_preset(
    scenario: Scenario, name: str, spec: EndpointSpec, applied: list[AppliedPreset]
) -> EndpointSpec:
    """Fill in a service's or container's omitted settings from its software preset.

    A record of the values that were filled in is appended to `applied`.
    """
    preset_name = spec.software or find_preset_for_image(spec.image.name)
    if preset_name is None or preset_name == DISABLED_PRESET_NAME:
        return spec
    preset = load_preset(preset_name)
    entries = dict(preset)
    if "alpine" in spec.image.name:  # Unlike glibc, musl does not sort addresses.
        entries.pop("calls.dns", None)
    if "work.connections" in entries and not _has_explicit_connection_on_all_calls(scenario, name):
        del entries["work.connections"]  # The default pool size would exceed it for no reason.
    used: list[str] = []
    for section in ("image", "work"):
        model = getattr(spec, section)
        update = {
            key: _resolve_preset_value(scenario, name, model, key, entry)
            for key, entry in _select_entries_in_section(entries, section).items()
            if key not in model.model_fields_set
        }
        if update:
            spec = spec.model_copy(update={section: model.model_copy(update=update)})
            used += [f"{section}.{key}" for key in update]
    if call_entries := _select_entries_in_section(entries, "calls"):
        used_keys: set[str] = set()
        spec = transform_calls(
            spec, lambda _, call: _apply_preset_to_call(scenario, call, call_entries, used_keys)
        )
        used += [f"calls.{key}" for key in call_entries if key in used_keys]
    if used:
        values = tuple(describe_preset_entry(key, preset[key]) for key in used)
        applied.append(AppliedPreset(name, preset["description"], bool(spec.software), values))
    return spec


def _select_entries_in_section(entries: _PresetEntriesByKey, section: str) -> _PresetEntriesByKey:
    prefix = f"{section}."
    return {key.removeprefix(prefix): entries[key] for key in entries if key.startswith(prefix)}


def _has_explicit_connection_on_all_calls(scenario: Scenario, callee: str) -> bool:
    """Return whether every call to a service has an explicit `connection` setting."""
    return all(
        "connection" in call.model_fields_set
        for caller in scenario.endpoints.values()
        for _, call in iter_calls(caller)
        if resolve_target_to_endpoint(scenario, call.to) == callee
    )


def describe_preset_entry(key: str, entry: dict[str, Any]) -> PresetValue:
    """Format one default setting of a software preset, such as nginx, for display to the user."""
    if "after_last_request" in entry:
        text = f"{entry['after_last_request']} after the last request"
    elif "per_core" in entry:
        text = f"{entry['per_core']} per core + {entry['extra']}"
    else:
        text = str(entry["value"]).replace("'", "").lower()
    return PresetValue(key, text, entry["source"])


def _resolve_preset_value(
    scenario: Scenario, name: str, model: SchemaModel, key: str, entry: dict[str, Any]
) -> Any:
    """Compute the value that a software preset gives the setting `key` of the service `name`.

    `entry` is the setting's definition in the preset file. It can be a fixed value, a count per CPU
    core, or a shutdown time that depends on how long requests take.
    """
    if "after_last_request" in entry:
        drain_ps = round(
            DRAIN_TIME_TO_MEAN_WORK_RATIO * RequestFanOut(scenario, name).compute_total_work_ps()
        )
        return max(MIN_DRAIN_TIME_PS, drain_ps) + parse_duration(entry["after_last_request"])
    if "per_core" in entry:
        cores = max(group.cores for group in scenario.nodes.values())
        return int(entry["per_core"] * cores) + entry["extra"]
    if entry["value"] == "never":
        return None
    return getattr(model.model_validate({key: entry["value"]}), key)


def _apply_preset_to_call(
    scenario: Scenario, call: CallSpec, entries: _PresetEntriesByKey, used_keys: set[str]
) -> CallSpec:
    """Fill in a call's omitted settings from a software preset.

    The keys that were filled in are added to `used_keys`.
    """
    if call.publish is not None:
        return call
    service = scenario.services.get(call.to.partition(":")[0])
    # The entry `tasks` means that the program bypasses the VIP and calls the tasks directly.
    sees_tasks = service is not None and ("tasks" in entries or service.endpoint_mode == "dnsrr")
    has_many_addresses = sees_tasks or call.to.startswith(TASKS_DNS_PREFIX)
    values = {
        key: entry["value"]
        for key, entry in entries.items()
        if key not in ("tasks", *call.model_fields_set)
        and (has_many_addresses or not _is_multi_backend_call_setting(key, entry["value"]))
    }
    used_keys.update(values, ["tasks"] if sees_tasks else [])
    parsed = CallSpec.model_validate({"to": call.to, **values})
    update = {key: getattr(parsed, key) for key in values}
    if sees_tasks and "discovery" in used_keys:
        update["to"] = f"{TASKS_DNS_PREFIX}{call.to}"
    return call.model_copy(update=update)


def _is_multi_backend_call_setting(key: str, value: Any) -> bool:
    """Return whether a call setting matters only if the target resolves to several IP addresses."""
    is_retry_on_all = key == "retries" and "try_all_backends" in value
    return is_retry_on_all or key in ("discovery", "passive_check", "dns")
