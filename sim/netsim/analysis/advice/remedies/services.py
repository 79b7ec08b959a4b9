"""Remedies that give a service more replicas, memory or connections, or a standby."""

from __future__ import annotations

import math
from collections.abc import Iterator

from netsim.analysis.advice.change import (
    ScenarioChange,
    can_scale,
    change_memory_limit,
    change_replicas,
)
from netsim.analysis.advice.client_settings import list_callers_of
from netsim.core.messages import message
from netsim.network.build import build_model
from netsim.network.limits.max_connections import find_connection_cap
from netsim.scenario.overrides import to_yaml_text
from netsim.scenario.problems import ScenarioError, format_key_path
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.safety import is_data_store
from netsim.scenario.schema.root import Scenario

# With this many times the replicas, a third of them can be down.
SPARE_REPLICA_FACTOR = 1.5
# The default ttl of Patroni's leader key, and Redis Sentinel's default down-after-milliseconds.
ASSUMED_FAILOVER_S = 30


def propose_higher_memory_limit(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose doubling the memory limit of a service whose tasks ran out of memory."""
    service = scenario.services.get(where)
    if service and (old_bytes := service.resources.limits.memory):
        yield change_memory_limit(where, old_bytes, 2 * max(old_bytes, service.memory.base))


def propose_unlimited_restarts(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a restart policy that replaces tasks after any number of drains and lost nodes."""
    if service := scenario.services.get(where):
        policy = service.restart_policy
        key, new = ("condition", "any") if policy.condition == "none" else ("max_attempts", 0)
        if getattr(policy, key) != new:
            path = ("services", where, "restart_policy", key)
            step = message("change.restart_policy", service=where)
            yield ScenarioChange.from_keys_and_value([path], new, step)


def propose_more_connections(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose twice the connection limit, which fits the pools of old and new tasks together."""
    try:
        model = build_model(scenario)
    except ScenarioError:  # It exceeds a hard limit, so no remedy could be simulated.
        return
    for task in model.services.get(where, [])[:1]:
        if cap := find_connection_cap(model, task):
            new = 2 * cap.connections
            step = message("change.connections", service=where, old=cap.connections, new=new)
            yield ScenarioChange.from_keys_and_value(
                [("services", where, "work", "connections")], new, step
            )


def propose_second_replica(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a second replica, unless the service stores data, which replicas would not share."""
    service = scenario.services.get(where)
    if service is None or service.replicas != 1 or service.is_global:
        return
    if can_scale(scenario, where):
        note = message("change.must_be_stateless", service=where)
        yield change_replicas(where, 1, 2)._replace(notes=(note,))


def propose_spare_replicas(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose half as many replicas again, so that the rest keep up while some are down."""
    service = scenario.services.get(where)
    if service and service.replicas > 1 and not service.is_global and can_scale(scenario, where):
        old = service.replicas
        new = math.ceil(SPARE_REPLICA_FACTOR * old)
        step = message("change.spare_replicas", service=where, old=old, new=new)
        yield change_replicas(where, old, new)._replace(instructions=(step,))


def propose_standby(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a standby on another node for the database `where`, with automatic failover."""
    written = scenario.get_input_at(("services", where))
    if not (
        written
        and scenario.faults
        and is_data_store(scenario, where)
        and scenario.services[where].replicas == 1
        and not find_replica_set_of(scenario, where)
    ):
        return
    standby, name = f"{where}-standby", f"{where}-cluster"
    nodes = [task.node for task in build_model(scenario).tasks_of(where)]
    placement = {
        "constraints": [f"node.hostname != {node.hostname or node.name}" for node in nodes]
    }
    copy = {key: value for key, value in written.items() if key != "ports"}
    copy |= {"placement": placement, "networks": list(scenario.services[where].networks)}
    failover = {"members": [where, standby], "voters": [], "failover": f"{ASSUMED_FAILOVER_S}s"}
    yield ScenarioChange(
        {},
        {format_key_path((*path, "to")): name for path, _ in list_callers_of(scenario, where)},
        (message("change.standby", service=where, failover_s=ASSUMED_FAILOVER_S),),
        cli_additions={
            f"services.{standby}": to_yaml_text(copy),
            f"replica_sets.{name}": to_yaml_text(failover),
        },
    )
