"""Software presets: the default behavior of well-known programs such as nginx or PostgreSQL.

A preset consists of the entries of a file in `data/software` that name a scenario key, such as
`work.backlog`. It supplies values only for keys that the scenario omits. Each entry has a `source`
and one of:

- `value`: the value in scenario notation. `never` stands for no value.
- `formula`: a Jinja expression that computes the value from the program's options.
- `if_given`: next to the formula of a health check, its keys that also hold for a given one.
- `after_last_request`: the shutdown time of a program that waits for its last request, for at most
  its `image.drain_timeout`. Next to a `formula`, it applies if that yields `drain`.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from pydantic import ValidationError

from netsim.core.units import format_exact_duration, parse_duration
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.calls import replace_targets, transform_calls, transform_endpoints
from netsim.scenario.problems import PathTuple, Problem, ScenarioError, format_key_path
from netsim.scenario.process_pools import fit_pools_to_processes
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.queues import compute_consumer_queue_defaults
from netsim.scenario.replica_sets import (
    add_sentinels_as_voters,
    apply_replica_set_preset,
    compute_replica_set_preset,
    identify_replica_set_software,
)
from netsim.scenario.schema.client import merge_client_settings
from netsim.scenario.schema.connection import drop_pool_for_channel
from netsim.scenario.schema.events import OperationSpec, parse_service_update
from netsim.scenario.schema.lifecycle import MIN_DRAIN_TIME_PS, UNLIMITED_DRAIN_TIMEOUT, Image
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.services import EndpointSpec
from netsim.scenario.schema.software import (
    AppliedPreset,
    PresetValue,
)
from netsim.scenario.schema.targets import Target
from netsim.scenario.schema.types import SchemaModel
from netsim.scenario.schema.work import CallSpec

#: Values in scenario notation, by key.
_ValuesByKey = dict[str, Any]


def apply_presets(scenario: Scenario) -> Scenario:
    """Fill in omitted service and container settings with the defaults of known software.

    For example, a service with an nginx image gets the defaults of nginx. The returned scenario
    lists the added values in `applied_presets`.
    """
    applied: list[AppliedPreset] = []
    result = transform_endpoints(
        scenario, lambda name, spec: _apply_preset(scenario, name, spec, applied)
    )
    sets = {
        name: apply_replica_set_preset(add_sentinels_as_voters(scenario, spec))
        for name, spec in scenario.replica_sets.items()
    }
    operations = tuple(_apply_to_operation(scenario, each) for each in scenario.operations)
    result = result.model_copy(update={"replica_sets": sets, "operations": operations})
    for name, spec in sets.items():
        facts = identify_replica_set_software(spec).facts
        shown = tuple(
            describe_preset_entry(key, facts[f"replica_set.{key}"], value)
            for key, value in compute_replica_set_preset(spec).items()
            if key not in spec.model_fields_set
        )
        applied += (
            [AppliedPreset(name, facts["description"], is_explicit=True, values=shown)]
            if shown
            else []
        )
    result._presets = tuple(applied)
    return fit_pools_to_processes(result if applied else scenario)


def apply_connection_limits(scenario: Scenario) -> Scenario:
    """Add the presets' limits on connections, which apply once no caller's pool is assumed."""

    def add_limit(name: str, spec: EndpointSpec) -> EndpointSpec:
        limit = _apply_preset(scenario, name, spec, []).work.connections
        is_new = limit != spec.work.connections
        return spec.replace(work=spec.work.replace(connections=limit)) if is_new else spec

    return transform_endpoints(scenario, add_limit)


def _apply_preset(
    scenario: Scenario, name: str, spec: EndpointSpec, applied: list[AppliedPreset]
) -> EndpointSpec:
    """Fill in a service's or container's omitted settings from its software preset.

    A record of the values that were filled in is appended to `applied`.
    """
    if not _may_have_preset(scenario, spec):
        return spec
    facts = identify_endpoint(scenario, name).facts
    values = _fit_startup_cpu(compute_preset_values(scenario, name), facts, spec.image)
    if not values:
        return spec
    is_always_enforced = facts.get("work.connections", {}).get("is_always_enforced")
    needs_pools = "work.connections" in values and not is_always_enforced
    if needs_pools and not _has_explicit_connection_on_all_calls(scenario, name):
        del values["work.connections"]  # The default pool size would exceed it for no reason.
    used: _ValuesByKey = {}
    for section in ("image", "work"):
        model = getattr(spec, section)
        own = {
            key: value
            for key, value in _select_section(values, section).items()
            if key not in model.model_fields_set
        }
        if update := _parse_values(type(model), own):
            spec = spec.model_copy(update={section: model.model_copy(update=update)})
            used |= {f"{section}.{key}": own[key] for key in update}
    if _select_section(facts, "calls"):
        spec = transform_calls(
            spec, lambda path, call: _apply_to_call(scenario, name, path, call, used)
        )
    if getattr(spec, "consume", None):
        # Only shown here. A simulation resolves them anew, so that it follows changed options.
        completed = scenario.model_copy(update={"services": scenario.services | {name: spec}})
        used |= {
            f"queue.{k}": v for k, v in compute_consumer_queue_defaults(completed, name).items()
        }
    if used:
        shown = tuple(describe_preset_entry(k, facts[k], used[k]) for k in facts if k in used)
        applied.append(AppliedPreset(name, facts["description"], bool(spec.software), shown))
    return spec


def _is_imported(scenario: Scenario) -> bool:
    """Return whether the services come from a stack file, so that a start in 0 s was not chosen."""
    return bool(scenario.stack)


def _may_have_preset(scenario: Scenario, spec: EndpointSpec) -> bool:
    """Return False for a service that names no software, which saves reading the data files."""
    return bool(spec.software) or spec.image.name != Image.defaults().name or _is_imported(scenario)


def _fit_startup_cpu(values: _ValuesByKey, facts: Mapping[str, Any], image: Image) -> _ValuesByKey:
    """Return a preset's values with a `startup_cpu` that fits in the startup time, if it is known.

    A program whose start `is_cpu_bound` uses the CPU for all of the time that `image` gives.
    """
    key = "image.startup_cpu"
    is_written = "startup_time" in image.model_fields_set
    if is_written and facts.get(key, {}).get("is_cpu_bound"):
        return values | {key: format_exact_duration(image.startup_time)}
    if key not in values or not (is_written or "image.startup_time" in values):
        return values
    time_ps = image.startup_time if is_written else parse_duration(values["image.startup_time"])
    return values | {key: format_exact_duration(min(time_ps, parse_duration(values[key])))}


def _apply_to_operation(scenario: Scenario, operation: OperationSpec) -> OperationSpec:
    """Fill in the images that an update deploys from the preset of the service's software."""
    updates = dict(operation.update or {})
    for name, changes in updates.items():
        if "image" not in changes or name not in scenario.services:
            continue
        if isinstance(changes["image"], str):  # It inherits from the image that it replaces.
            continue
        values = _fit_startup_cpu(
            compute_preset_values(scenario, name),
            identify_endpoint(scenario, name).facts,
            parse_service_update(changes).image,
        )
        image = _select_section(values, "image")
        old = scenario.services[name].image
        if "shutdown_time" in image and "shutdown_time" in old.model_fields_set:
            # The stop signal takes the same path, such as through a shell.
            time_ps = old.shutdown_time
            image["shutdown_time"] = "never" if time_ps is None else format_exact_duration(time_ps)
            if old.drain_timeout and "shutdown_time" not in changes["image"]:
                image["drain_timeout"] = format_exact_duration(old.drain_timeout)
        if "shutdown_time" in image and "stop_exit_code" in old.model_fields_set:
            image["stop_exit_code"] = old.stop_exit_code
        if defaults := {key: value for key, value in image.items() if value != "never"}:
            updates[name] = changes | {"image": defaults | changes["image"]}
    return operation.model_copy(update={"update": updates}) if updates else operation


def compute_preset_values(
    scenario: Scenario, name: str, callee: str = "", *, is_oldest: bool = False
) -> _ValuesByKey:
    """Return the default settings that follow from the software a service or container runs.

    Args:
        scenario: The scenario.
        name: The service or container.
        callee: A service that `name` calls. If `name` is a proxy, the defaults for its calls
            depend on the `proxy_options` of that service.
        is_oldest: Whether to take the oldest release that the image's tag allows, not the newest.

    Returns:
        Values as written in a scenario file, by dotted key, such as `{"work.workers": 4}`.
    """
    spec = scenario.services.get(name) or scenario.containers[name]
    if not _may_have_preset(scenario, spec):
        return {}
    program = identify_endpoint(scenario, name)
    cores = max(group.cores for group in scenario.nodes.values())
    target = scenario.services.get(callee)
    values = program.compute_settings(
        spec.software_options,
        cores,
        target.proxy_options if target else {},
        version=program.find_version(spec.image.name, is_oldest=is_oldest),
        is_imported=_is_imported(scenario),
        getaddrinfo={"address_selection": "nearest"} if _sorts_addresses(scenario, spec) else {},
        has_known_pools=lambda: _has_explicit_connection_on_all_calls(scenario, name),
    )
    shutdown = program.facts.get("image.shutdown_time", {})
    drains = "formula" not in shutdown or values.get("image.shutdown_time") == "drain"
    after_last_request = shutdown.get("after_last_request")
    if drains and after_last_request:
        timeout_ps = parse_duration(
            values.setdefault("image.drain_timeout", UNLIMITED_DRAIN_TIMEOUT)
        )
        time_ps = MIN_DRAIN_TIME_PS + parse_duration(after_last_request)
        values["image.shutdown_time"] = format_exact_duration(min(time_ps, timeout_ps))
    if spec.image.model_fields_set & {"shutdown_time", "drain_timeout"} == {"shutdown_time"}:
        values.pop("image.drain_timeout", None)  # The scenario says when the process exits.
    exit_code = program.facts.get("image.stop_exit_code", {})
    if "formula" in exit_code and _overrides_shutdown_time(spec.image, values):
        values.pop("image.stop_exit_code", None)  # It belongs to the preset's way of stopping.
    # The settings of a queue or a replica set belong to it, not to the service.
    return {k: value for k, value in values.items() if not k.startswith(("queue.", "replica_set."))}


def _overrides_shutdown_time(image: Image, values: _ValuesByKey) -> bool:
    if "shutdown_time" not in image.model_fields_set:
        return False
    preset = Image.model_validate({"shutdown_time": values.get("image.shutdown_time")})
    return image.shutdown_time != preset.shutdown_time


def _sorts_addresses(scenario: Scenario, spec: EndpointSpec) -> bool:
    """Return whether getaddrinfo sorts by prefix, which takes glibc and an IPv6 address."""
    networks = filter(None, map(scenario.networks.get, spec.networks))
    return "alpine" not in spec.image.name and any(network.ipv6 for network in networks)


def _parse_values(model: type[SchemaModel], values: _ValuesByKey, **required: str) -> _ValuesByKey:
    """Parse scenario values, such as `30s`, with the Pydantic class `model`. Drop invalid ones.

    `required` supplies the model's mandatory fields, which validation needs.
    """
    parsed = {}
    for key, value in values.items():
        # A product of options can exceed the largest value allowed, which amounts to no limit.
        with suppress(ValidationError):
            settings = {**required, key: None if value == "never" else value}
            parsed[key] = getattr(model.model_validate(settings), key)
    return parsed


def _select_section(values: Mapping[str, Any], section: str) -> _ValuesByKey:
    prefix = f"{section}."
    return {key.removeprefix(prefix): values[key] for key in values if key.startswith(prefix)}


def _has_explicit_connection_on_all_calls(scenario: Scenario, callee: str) -> bool:
    """Return whether every call to a service has an explicit `connection` setting."""
    calls = get_call_graph(scenario).list_calls_to(callee)
    return not any(call.spec.connection.is_pool_assumed for call in calls)


def describe_preset_entry(key: str, entry: Mapping[str, Any], value: Any) -> PresetValue:
    """Format a default setting of known software, such as nginx, for display to the user.

    `key` is the setting's dotted path and `value` is the value that was applied. `entry` is its
    definition in `data/software`, which names the source of the default.
    """
    if "after_last_request" in entry and value not in ("never", "0s"):
        value = f"{entry['after_last_request']} after the last request"
    text = str(value).replace("'", "").lower()
    return PresetValue(key, text, entry["source"], entry.get("is_assumed", False))


def _apply_to_call(
    scenario: Scenario, caller: str, path: PathTuple, call: CallSpec, used: _ValuesByKey
) -> CallSpec:
    """Fill in a call's omitted settings with the defaults of the software that the caller runs.

    `path` is the key path of the call below its caller. The settings that were filled in are also
    added to `used`, for the report.
    """
    if call.publish is not None:
        return call
    path = (*scenario.get_endpoint_path(caller), *path)
    callees = sorted(get_call_graph(scenario).edge_by_path[path].callees)
    entries = _merge_call_presets(scenario, caller, callees)
    # The entry `tasks` means that the program bypasses the VIP and calls the tasks directly.
    bypasses_vip = entries.pop("tasks", False)
    # Only with `discovery` does the caller choose among several services.
    sees_tasks = False
    has_many_addresses = call.discovery is not None
    if isinstance(call.to, Target):
        service = None if call.to.node else scenario.services.get(call.to.host)
        sees_tasks = service is not None and (bypasses_vip or service.endpoint_mode == "dnsrr")
        has_many_addresses = sees_tasks or call.to.is_tasks
    values = {
        key: value
        for key, value in entries.items()
        if has_many_addresses
        or not _is_multi_backend_call_setting(key, value)
        or (key == "dns" and (call.to.replica_set or any(map(scenario.is_external, callees))))
    }
    given = CallSpec.expand_short_form(scenario.get_input_at(path))
    if isinstance(given.get("active_check"), Mapping) and has_many_addresses:
        entry = identify_endpoint(scenario, caller).facts.get("calls.active_check", {})
        values["active_check"] = entry.get("if_given", {}) | (values.get("active_check") or {})
    if entries.get("discovery") == "once" and not has_many_addresses and "discovery" not in given:
        values["dns"] = {"once": True}  # The single address is not looked up again either.
    is_inferred = "connection" not in given or scenario.is_set_by_proxy_config(path, "connection")
    is_closed = "connection" in values and is_inferred
    is_closed = is_closed and all(_closes_first(scenario, name) for name in callees)
    if is_closed:
        given = {key: value for key, value in given.items() if key != "connection"}
        values |= {"connection": "new", "closes_first": 0}
    if "connection" in values:  # Only the keys that apply are shown.
        values["connection"] = drop_pool_for_channel(values["connection"], given.get("connection"))
    merged = merge_client_settings(values, given)
    if merged.get("connection") != "new":
        values.pop("closes_first", None)
    changed = {key: merged[key] for key in values if merged[key] != given.get(key)}
    update = _parse_values(CallSpec, changed, to=caller)
    needs_pool = "connection" in changed and "connection" not in update and not call.client
    if needs_pool and values["connection"] == "new" and call.connection.is_pool_assumed:
        at = (*path, "connection")
        text = f'these keys require a connection pool, which the software of "{caller}" lacks'
        help = 'add the size of the pool, such as "pool: 100"'
        position = scenario.locate(at)
        raise ScenarioError([Problem(*position, "BAD_VALUE", format_key_path(at), text, help)])
    used |= {
        f"calls.{key}": _omit_keys(values[key], given.get(key))
        for key in update
        if key not in given or getattr(call, key) != update[key]
        if key not in ("connection", "closes_first") or not is_closed
    }
    used |= {"calls.tasks": True} if sees_tasks and bypasses_vip and merged["discovery"] else {}
    call = call.model_copy(update=update)
    if sees_tasks and "discovery" in update:
        return replace_targets(call, lambda target: replace(target, is_tasks=True))
    return call


def _merge_call_presets(scenario: Scenario, caller: str, callees: list[str]) -> _ValuesByKey:
    """Return the caller's defaults for a call, with the `proxy_options` of each of its callees."""
    entries: _ValuesByKey = {}
    for callee in callees:
        entries |= _select_section(compute_preset_values(scenario, caller, callee), "calls")
    return entries


def _closes_first(scenario: Scenario, name: str) -> bool:
    """Return whether a server closes each connection after its response, so no pool can keep it."""
    is_known = name in scenario.endpoints
    return is_known and compute_preset_values(scenario, name).get("callers.connection") == "new"


def _omit_keys(value: Any, given: Any) -> Any:
    """Return the part of a preset's value that the given mapping does not replace."""
    return (
        {k: v for k, v in value.items() if k not in given}
        if given and isinstance(value, dict)
        else value
    )


def _is_multi_backend_call_setting(key: str, value: Any) -> bool:
    """Return whether a call setting matters only if the target resolves to several IP addresses."""
    is_retry_on_all = key == "retries" and "try_all_backends" in value
    return is_retry_on_all or key in ("discovery", "active_check", "passive_check", "dns")
