"""Proposes client settings that shorten the disconnections of sessions or spread their return."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import get_proposed
from netsim.analysis.recommend.change import ScenarioChange, join_changes, propose_settings
from netsim.core.messages import Message, message
from netsim.scenario.problems import PathTuple
from netsim.scenario.schema.client_presets import load_client_preset
from netsim.scenario.schema.root import Scenario


def propose_faster_pings(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose pings with which the clients of the workload `where` notice a dead server sooner."""
    yield from _propose_client_options(scenario, where, "dead_sessions")
    interval_s = get_proposed("ping_interval_s")
    timeout_s = get_proposed("ping_timeout_s")
    pings = {"interval": f"{interval_s}s", "timeout": f"{timeout_s}s", "tcp": False}
    path = ("load", where, "connection", "keepalive")
    step = message("sessions.add_pings", workload=where, interval_s=interval_s, timeout_s=timeout_s)
    for change in _propose_for_client(scenario, where, {path: pings}, step):
        yield join_changes([change, *propose_unlimited_reconnects(scenario, where)])


def propose_unlimited_reconnects(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose that the clients of the workload `where` never stop reconnecting."""
    step = message("sessions.keep_reconnecting", workload=where)
    return propose_settings(scenario, {("load", where, "session", "stop_on"): "never"}, step)


def propose_reconnect_jitter(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a longer, random wait before the clients of the workload `where` reconnect."""
    if own_options := list(_propose_client_options(scenario, where, "reconnect_storm")):
        yield from own_options  # A library that has options for this needs no code of the user's.
        return
    delay_s = get_proposed("max_reconnect_delay_s")
    path = ("load", where, "connection", "reconnect", "delay")
    step = message("sessions.add_delay", workload=where, delay_s=delay_s)
    yield from _propose_for_client(
        scenario, where, {path: {"uniform": {"low": "0s", "high": f"{delay_s}s"}}}, step
    )


def _propose_for_client(
    scenario: Scenario, name: str, values: dict[PathTuple, object], step: Message
) -> Iterator[ScenarioChange]:
    """Propose keys of a workload, and name its library, which is a default only without them."""
    path = ("load", name, "client")
    if scenario.sessions[name].client and not scenario.get_input_at(path):
        values = {path: scenario.sessions[name].client, **values}
    return propose_settings(scenario, values, step)


def _propose_client_options(scenario: Scenario, name: str, cause: str) -> Iterator[ScenarioChange]:
    """Propose the client library options that fix a problem of the workload `name`.

    `cause` names the problem, as listed under `fixes` in the library's preset.
    """
    load = scenario.sessions[name]
    options = load_client_preset(load.client).get("fixes", {}).get(cause) if load.client else None
    if not options:
        return
    settings = [f"{key} = {value}" for key, value in options.items()]
    step = message("sessions.set_options", workload=name, client=load.client, settings=settings)
    values = {("load", name, "client_options", key): value for key, value in options.items()}
    yield from propose_settings(scenario, values, step)
