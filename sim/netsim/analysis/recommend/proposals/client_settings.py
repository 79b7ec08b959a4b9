"""Proposes changes to how clients manage their connections, in their libraries' own settings."""

from __future__ import annotations

import math
from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import get_proposed
from netsim.analysis.recommend.change import ScenarioChange, join_changes, propose_settings
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.scenario.call_graph import iter_callers, list_callers_of
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.client_presets import load_client_preset
from netsim.scenario.schema.load import WorkloadSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Target


def _propose_library_fix(
    scenario: Scenario, path: PathTuple, caller: ClientSpec, problem: str
) -> Iterator[ScenarioChange]:
    """Propose the options that the preset of a caller's library lists for a problem."""
    options = load_client_preset(str(caller.client)).get("fixes", {}).get(problem, {})
    settings = [f"{key}={value}" for key, value in options.items()]
    step = message(
        "change.client_options", caller=str(path[1]), client=caller.client, settings=settings
    )
    values = {(*path, "client_options", key): value for key, value in options.items()}
    for change in propose_settings(scenario, values, step):
        # A key that the scenario gives wins over the options, which then change nothing.
        if any("client_options" not in key for key in change.values_by_key_path):
            yield change


def _propose_keepalive(
    scenario: Scenario, path: PathTuple, caller: ClientSpec
) -> Iterator[ScenarioChange]:
    """Propose a keepalive and `user_timeout`, unless the caller has them."""
    policy = caller.connection
    interval_s = get_proposed("keepalive_interval_s")
    timeout_s = get_proposed("keepalive_timeout_s")
    if policy.keepalive and (policy.user_timeout or math.inf) <= timeout_s * PS_PER_S:
        return
    probes = {"interval": f"{interval_s}s", "timeout": f"{timeout_s}s"}
    values = {
        (*path, "connection", "keepalive"): probes,
        (*path, "connection", "user_timeout"): f"{timeout_s}s",
    }
    step = message(
        "change.connection_keepalive", caller=path[1], interval_s=interval_s, timeout_s=timeout_s
    )
    yield from propose_settings(scenario, values, step)


def propose_dead_connection_detection(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose settings that make the callers of the service `where` close dead connections.

    A caller that names its client library gets the options that netsim knows for that library. Any
    other caller with a multiplexed channel, as in gRPC, gets a keepalive. Plain connection pools
    are skipped, because a timeout fixes them. If nothing calls `where`, all callers are considered.
    """
    changes = list[ScenarioChange]()
    notes = []
    for path, caller in list_callers_of(scenario, where) or iter_callers(scenario):
        if caller.client:
            changes += _propose_library_fix(scenario, path, caller, "dead_connection")
        elif caller.connection.is_channel:
            changes += _propose_keepalive(scenario, path, caller)
        if not caller.connection.closes_on_timeout:
            notes = [message("change.timeout_keeps_connection")]
    if changes:
        yield join_changes(changes)._replace(notes=tuple(notes))


def propose_round_robin(scenario: Scenario, service: str) -> Iterator[ScenarioChange]:
    """Propose that callers balance their requests over all tasks of a service.

    This applies to callers in the swarm that use a multiplexed channel, as in gRPC, which
    otherwise sends all its requests to one task.
    """
    changes = list[ScenarioChange]()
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
            changes += _propose_library_fix(scenario, path, caller, "round_robin")
        elif caller.connection.balance != "round_robin":
            step = message("change.round_robin", caller=name)
            key = (*path, "connection", "balance")
            changes.append(ScenarioChange.from_keys_and_value([key], "round_robin", step))
    if changes:
        yield join_changes(changes)._replace(notes=(message("change.find_new_tasks"),))
