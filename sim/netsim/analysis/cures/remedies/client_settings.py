"""Proposes changes to how clients manage their connections, in their libraries' own settings."""

from __future__ import annotations

import math
from collections.abc import Iterator
from functools import reduce
from typing import Any

from netsim.analysis.capacity.bottlenecks.base import get_proposed
from netsim.analysis.cures.change import ScenarioChange, propose_settings
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.scenario.call_graph import iter_callers, list_callers_of
from netsim.scenario.problems import PathTuple, format_key_path
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.client_presets import load_client_preset
from netsim.scenario.schema.connection import ConnectionPolicy
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Target
from netsim.scenario.schema.work import CallSpec


def _propose_client_library_fix(
    path: PathTuple, caller: ClientSpec, fix: str
) -> ScenarioChange | None:
    """Return a change that sets the client library options that fix a known problem.

    Args:
        path: The key path of the caller in the scenario.
        caller: The workload or call. Its `client` key names the library.
        fix: The problem, such as "dead_connection", listed under `fixes` in the library's preset.

    Returns:
        The change, or None if the library has no such options or they would change nothing.
    """
    preset = load_client_preset(caller.client) if caller.client else {}
    options = preset.get("fixes", {}).get(fix, {})
    old, new = (
        CallSpec.model_validate({"to": "target", "client": caller.client, "client_options": each})
        for each in (caller.client_options, caller.client_options | options)
    )
    values: dict[PathTuple, Any] = {}
    policy_keys = [("connection", key) for key in ConnectionPolicy.model_fields]
    for keys in (("timeout",), ("connect_timeout",), ("retries",), ("dns",), *policy_keys):
        own, before, after = (reduce(getattr, keys, each) for each in (caller, old, new))
        # A value that differs from the preset's is explicit, and wins over the options.
        if own == before != after:
            values[*path, *keys] = after
    if not values:
        return None
    values[*path, "client_options"] = new.client_options
    changed = {k: new.client_options[k] for k in options}
    overrides = {format_key_path((*path, "client_options", k)): v for k, v in changed.items()}
    settings = [f"{key}={value}" for key, value in changed.items()]
    step = message(
        "change.client_options", caller=str(path[1]), client=caller.client, settings=settings
    )
    return ScenarioChange(values, overrides, (step,))


def _propose_keepalive(
    scenario: Scenario, path: PathTuple, caller: ClientSpec
) -> ScenarioChange | None:
    """Return a change that adds a keepalive and `user_timeout`, unless the caller has them."""
    timeout_s = get_proposed("keepalive_timeout_s")
    if (
        caller.connection.keepalive
        and (caller.connection.user_timeout or math.inf) <= timeout_s * PS_PER_S
    ):
        return None
    probes = {"interval": f"{get_proposed('keepalive_interval_s')}s", "timeout": f"{timeout_s}s"}
    values = {
        (*path, "connection", "keepalive"): probes,
        (*path, "connection", "user_timeout"): f"{timeout_s}s",
    }
    step = message(
        "change.connection_keepalive",
        caller=str(path[1]),
        interval_s=get_proposed("keepalive_interval_s"),
        timeout_s=timeout_s,
    )
    return next(propose_settings(scenario, values, step), None)


def propose_dead_connection_detection(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose settings that make the callers of the service `where` close dead connections.

    A caller that names its client library gets the options that netsim knows for that library. Any
    other caller with a multiplexed channel, as in gRPC, gets a keepalive. Plain connection pools
    are skipped, because a timeout fixes them. If nothing calls `where`, all callers are considered.
    """
    changes = []
    notes = []
    for path, caller in list_callers_of(scenario, where) or iter_callers(scenario):
        if caller.client:
            changes.append(_propose_client_library_fix(path, caller, "dead_connection"))
        elif caller.connection.is_channel:
            changes.append(_propose_keepalive(scenario, path, caller))
        if not caller.connection.closes_on_timeout:
            notes = [message("change.timeout_keeps_connection")]
    if available := [each for each in changes if each]:
        yield reduce(ScenarioChange.combine, available)._replace(notes=tuple(notes))


def propose_round_robin(scenario: Scenario, service: str) -> Iterator[ScenarioChange]:
    """Propose that callers balance their requests over all tasks of a service.

    This applies to callers in the swarm that use a multiplexed channel, as in gRPC, which
    otherwise sends all its requests to one task.
    """
    changes: list[ScenarioChange | None] = []
    for path, caller in list_callers_of(scenario, service):
        source = caller.from_ if isinstance(caller, WorkloadSpec) else path[1]
        if not caller.connection.is_channel or source not in scenario.endpoints:
            continue
        name = str(path[1])
        has_vip = scenario.services[service].endpoint_mode == "vip"
        if has_vip and isinstance(caller.to, Target) and caller.to.host == service:
            step = message("change.call_tasks", caller=name, service=service)
            target = Target(service, caller.to.port, is_tasks=True)
            changes.append(
                ScenarioChange.from_keys_and_value([(*path, "to")], target, step, str(target))
            )
        if caller.client:
            changes.append(_propose_client_library_fix(path, caller, "round_robin"))
        elif caller.connection.balance != "round_robin":
            step = message("change.round_robin", caller=name)
            key = (*path, "connection", "balance")
            changes.append(ScenarioChange.from_keys_and_value([key], "round_robin", step))
    if available := [each for each in changes if each]:
        note = message("change.find_new_tasks")
        yield reduce(ScenarioChange.combine, available)._replace(notes=(note,))
