"""Proposals that give a service more replicas, workers, memory or connections, or a standby."""

from __future__ import annotations

import math
from collections.abc import Iterator
from functools import reduce

from netsim.analysis.capacity.bottlenecks.base import TARGET_UTILIZATION, get_proposed
from netsim.analysis.capacity.bottlenecks.connections import MAX_POOL_SIZE
from netsim.analysis.capacity.bottlenecks.workers import (
    MAX_WORKERS_PER_TASK,
    get_process_setting,
    scale_processes,
)
from netsim.analysis.capacity.diagnosis import Diagnosis
from netsim.analysis.recommend.change import (
    ScenarioChange,
    add_memory_for_processes,
    can_scale,
    change_memory_limit,
    change_processes,
    change_replicas,
    change_workers,
    list_scaled_counts,
    propose_more_nodes,
)
from netsim.analysis.recommend.proposals.discovery import (
    list_services_resolved_once,
    propose_resolving_again,
)
from netsim.core.messages import message
from netsim.network.build import build_model
from netsim.network.limits.max_connections import find_connection_cap
from netsim.network.limits.open_files import open_connections_per_task
from netsim.network.limits.restart_policies import is_unhealthy_task_abandoned
from netsim.scenario.call_graph import list_callers_of
from netsim.scenario.overrides import to_yaml_text
from netsim.scenario.problems import format_key_path
from netsim.scenario.replica_sets import find_replica_set_of
from netsim.scenario.safety import is_data_store
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import UNLIMITED_WORKERS

# With this many times the replicas, a third of them can be down.
SPARE_REPLICA_FACTOR = 1.5
# The default ttl of Patroni's leader key, and Redis Sentinel's default down-after-milliseconds.
ASSUMED_FAILOVER_S = 30


def propose_more_replicas(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose enough replicas for the demand, and then the same with room for them."""
    name = cause.service
    service = cause.scenario.services.get(cause.service)
    if service is None or service.is_global or cause.throttles_bursts:
        return
    if scaled := list_scaled_counts(cause.scenario, name):
        path, old = scaled[-1]
        new = max(old + 1, math.ceil(old * cause.scale))
        step = message("change.replicas", service=name, old=old, new=new)
        yield ScenarioChange.from_keys_and_value([path], new, step)
        return
    replicas = max(service.replicas + 1, math.ceil(service.replicas * cause.scale))
    change = change_replicas(name, service.replicas, replicas)
    yield change
    reserved = service.resources.reservations
    tasks = cause.model.tasks_of(name)
    if service.resources.limits.memory or reserved.memory or reserved.cpus:
        used_nodes = len({task.node.name for task in tasks})
        added = math.ceil(used_nodes * (replicas / max(1, len(tasks)) - 1))
        nodes = propose_more_nodes(cause.scenario, name, max(1, added))
        yield from (each.combine(change) for each in nodes)


def propose_first_replica(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a task for a service that gets requests and has none."""
    if where in scenario.services and not scenario.services[where].replicas:
        yield change_replicas(where, 0, 1)


def propose_more_workers(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose enough workers for the demand, and at least twice as many."""
    scenario = cause.scenario
    spec = scenario.endpoints.get(cause.service)
    if not spec or spec.work.workers >= UNLIMITED_WORKERS:
        return
    old = spec.work.workers
    # Processes need memory that a simulation does not show, but a replica has its limit.
    if get_process_setting(scenario, cause.service):
        yield from propose_more_replicas(cause)
    new = min(MAX_WORKERS_PER_TASK, math.ceil(old * max(cause.scale, 2.0)))
    yield change_workers(scenario, cause.service, new)


def propose_more_processes(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose more processes for a service whose threads cannot use further cores."""
    scenario = cause.scenario
    spec = scenario.endpoints.get(cause.service)
    if not (spec and spec.work.threads):
        return
    old = spec.work.threads
    change = change_processes(scenario, cause.service, cause.scale)
    path = (*scenario.get_endpoint_path(cause.service), "work", "threads")
    new = scale_processes(scenario, cause.service, cause.scale)[path]
    yield add_memory_for_processes(scenario, cause.service, change, new / old)


def propose_higher_memory_limit(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose a memory limit for the measured peak, or twice the memory if tasks were killed."""
    service = cause.scenario.services.get(cause.service)
    if service and (old_bytes := service.resources.limits.memory):
        new_bytes = cause.scale * max(old_bytes, service.memory.base)
        yield change_memory_limit(cause.service, old_bytes, math.ceil(new_bytes))


def propose_unlimited_restarts(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a restart policy that replaces tasks after any number of drains and lost nodes."""
    if service := scenario.services.get(where):
        policy = service.restart_policy
        values: dict[str, int | str] = {}
        if policy.max_attempts and policy.condition != "none":
            values["max_attempts"] = 0
        if policy.condition == "none" or is_unhealthy_task_abandoned(service):
            values["condition"] = "any"
        for key, new in values.items():
            path = ("services", where, "restart_policy", key)
            step = message("change.restart_policy", service=where, key=key)
            yield ScenarioChange.from_keys_and_value([path], new, step)


def propose_more_connections(cause: Diagnosis) -> Iterator[ScenarioChange]:
    """Propose a limit on connections or files that fits the full pools of old and new tasks."""
    model = cause.model
    name = cause.service
    tasks = model.tasks_of(name)
    if not tasks:
        return
    cap = find_connection_cap(model, tasks[0])
    if not cap:
        return
    needed = open_connections_per_task(model, are_pools_full=True).get(name, 0.0)
    new = max(2 * cap.connections, math.ceil(needed / TARGET_UTILIZATION))
    key = ("work", "connections")
    new = min(MAX_POOL_SIZE, new)
    step = message("change.connections", service=name, old=cap.connections, new=new)
    if cap.cause_code == "open_files":
        key = ("ulimits", "nofile")
        new = max(new, get_proposed("open_files"))
        step = message("change.open_files", service=name, new=new)
    path = (*cause.scenario.get_endpoint_path(name), *key)
    yield ScenarioChange.from_keys_and_value([path], new, step)


def propose_second_replica(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a second replica, unless the service stores data, which replicas would not share."""
    service = scenario.services.get(where)
    if service is None or service.replicas != 1 or service.is_global:
        return
    if not can_scale(scenario, where):
        return
    note = message("change.must_be_stateless", service=where)
    change = change_replicas(where, 1, 2)._replace(notes=(note,))
    # A replica that outlives a failure would keep the addresses of the tasks that did not.
    for callee in list_services_resolved_once(scenario, where):
        change = reduce(ScenarioChange.combine, propose_resolving_again(scenario, callee), change)
    yield change._replace(parts=())


def propose_spare_replicas(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose half as many replicas again, so that the rest keep up while some are down."""
    service = scenario.services.get(where)
    if list_scaled_counts(scenario, where):
        yield from propose_more_replicas(
            Diagnosis(scenario, "overload", where, scale=SPARE_REPLICA_FACTOR)
        )
    elif service and service.replicas > 1 and not service.is_global and can_scale(scenario, where):
        old = service.replicas
        new = math.ceil(SPARE_REPLICA_FACTOR * old)
        step = message("change.spare_replicas", service=where, old=old, new=new)
        yield change_replicas(where, old, new)._replace(instructions=(step,))


def propose_standby(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose a standby on another node for the database `where`, with automatic failover."""
    original = scenario.get_input_at(("services", where))
    if not (
        original
        and scenario.faults
        and is_data_store(scenario, where)
        and scenario.services[where].replicas == 1
        and not find_replica_set_of(scenario, where)
    ):
        return
    standby = f"{where}-standby"
    name = f"{where}-cluster"
    nodes = [task.node for task in build_model(scenario).tasks_of(where)]
    placement = {
        "constraints": [f"node.hostname != {node.hostname or node.name}" for node in nodes]
    }
    copy = {key: value for key, value in original.items() if key != "ports"}
    copy |= {"placement": placement, "networks": list(scenario.services[where].networks)}
    failover = {"members": [where, standby], "voters": [], "failover": f"{ASSUMED_FAILOVER_S}s"}
    paths = [path for path, x in list_callers_of(scenario, where) if len(x.to.members) == 1]
    yield ScenarioChange(
        {},
        {format_key_path((*path, "to")): name for path in paths},
        (message("change.standby", service=where, failover_s=ASSUMED_FAILOVER_S),),
        cli_additions={
            f"services.{standby}": to_yaml_text(copy),
            f"replica_sets.{name}": to_yaml_text(failover),
        },
    )
