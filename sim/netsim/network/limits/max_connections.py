"""Connection limits of server programs, such as PostgreSQL's max_connections."""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import Literal, NamedTuple

from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.limits.connection_usage import ConnectionUsageEstimate
from netsim.network.limits.connections import (
    estimate_connection_usage,
    estimate_session_connections,
)
from netsim.network.limits.open_files import check_open_files, forks_per_connection, open_file_limit
from netsim.network.limits.pools import estimate_held_connections
from netsim.network.model.entities import Model, Task, cached_per_model, cached_per_swarm
from netsim.scenario.problems import PathTuple
from netsim.scenario.programs import identify_endpoint
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import UNLIMITED_WORKERS, CallSpec
from netsim.scenario.software_presets import compute_preset_values
from netsim.scenario.variants import cached_for_any_load

#: Pool size assumed for a call that does not set one. This is the default of HikariCP and
#: node-postgres. SQLAlchemy keeps 5 connections and opens 10 more under load.
ASSUMED_CONNECTION_POOL_SIZE = 10
#: Standard input, output and error, and the listening socket.
RESERVED_FILE_DESCRIPTORS = 4
#: Higher limits are not enforced, which saves counting the connections of every task.
HIGHEST_ENFORCED_OPEN_FILE_LIMIT = 500_000


@cached_for_any_load
def _max_connections(scenario: Scenario, name: str) -> int | None:
    """Return how many connections a service's or container's server program accepts.

    The scenario's `work.connections` takes precedence over the program's known default. Returns
    None if neither is available.
    """
    if name in scenario.external:
        return scenario.external[name].connections
    spec = scenario.endpoints[name]
    if spec.work.connections is not None:
        return spec.work.connections
    return compute_preset_values(scenario, name).get("work.connections")


def count_servers(model: Model, name: str) -> int:
    """Return the number of a service's tasks. An external service counts as one."""
    return 1 if name in model.scenario.external else len(model.tasks_of(name))


def _estimate_pool_size(scenario: Scenario, caller: str) -> int:
    """Estimate how many connections a task keeps to a server if its calls set no pool size."""
    work = scenario.endpoints[caller].work
    workers = work.workers if work.blocking else UNLIMITED_WORKERS
    if workers < UNLIMITED_WORKERS and identify_endpoint(scenario, caller).facts.get(
        "connection_per_worker"
    ):
        return workers
    return min(workers, ASSUMED_CONNECTION_POOL_SIZE)


class CallerPool(NamedTuple):
    """A connection pool that each task of a service or container has.

    Attributes:
        caller: The service or container.
        task_count: The number of its tasks.
        call: The first call that uses the pool.
        key_paths: The scenario keys of all calls that use it.
        share: The part of its connections that lead to the server.
    """

    caller: str
    task_count: int
    call: CallSpec
    key_paths: list[PathTuple]
    share: float


def list_pools_to(model: Model, server: str) -> list[CallerPool]:
    """Return the pools of the calls to a service or container."""
    pools = []
    for call in model.graph.list_calls_to(server):
        shared = model.graph.pools[call]
        tasks = len(model.tasks_of(call.source))
        share = sum(member.share for member in call.members if member.name == server)
        if call.spec.discovery is not None:  # The caller has a pool for each member.
            share = 1.0
        if call is shared[0] and tasks and share:
            paths = [each.path for each in shared]
            pools.append(CallerPool(call.source, tasks, call.spec, paths, share))
    return pools


@limit_rule
def check_max_connections(model: Model) -> Iterator[Limit]:
    """Check that each server task accepts enough connections for its callers' connection pools."""
    scenario = model.scenario
    for server in (*scenario.endpoints, *scenario.external):
        maximum = _max_connections(scenario, server)
        tasks = count_servers(model, server)
        if maximum is None or not tasks:
            continue
        sessions = sum(
            demand.keep_alive_connection_count
            for demand in estimate_session_connections(model)
            if demand.member.name == server
        )
        if sessions:  # Idle pooled connections are negligible next to them.
            used = round(sessions / tasks)
            detail = message("sessions.limit", server=server, used=used, max=maximum)
            path = model.scenario.get_endpoint_path(server)
            fix = message("sessions.fix_limit")
            yield make_limit("connections", server, used, maximum, path, detail, fix)
        elif pools := list_pools_to(model, server):
            yield _check_pools(model, server, maximum, pools)


def _check_pools(model: Model, server: str, maximum: int, pools: list[CallerPool]) -> Limit:
    """Compare full pools with a server's limit. The detail says what they hold at this load."""
    scenario = model.scenario
    tasks = count_servers(model, server)
    connections = known_connections = assuming_tasks = assumed_pool = 0
    for name, own in group_by_key((each.caller, each) for each in pools).items():
        policies = ((each.call.connection, each.share) for each in own)
        sizes = [
            math.ceil(share * min(x.size, x.max_idle or x.size))
            for x, share in policies
            if not x.is_pool_assumed
        ]
        default = _estimate_pool_size(scenario, name)
        if len(sizes) < len(own):
            assumed_pool = max(assumed_pool, default)
            assuming_tasks += own[0].task_count
        known_connections += own[0].task_count * sum(sizes)
        connections += own[0].task_count * (sum(sizes) or default)
    used = round(connections / tasks)
    held = min(used, round(_count_held_connections(model, server, pools) / tasks))
    detail = message(
        "limit.max_connections",
        server=server,
        used=used,
        held=held,
        is_external=server in scenario.external,
        max=maximum,
        calling_tasks=assuming_tasks,
        assumed_pool=assumed_pool or None,
    )
    fix = message("limit.fix_max_connections")
    room = maximum * tasks - known_connections
    if 0 < assuming_tasks <= room:
        fix = message("limit.fix_unknown_pool", server=server, max_pool=room // assuming_tasks)
    path = scenario.get_endpoint_path(server)
    limit = make_limit("connections", server, used, maximum, path, detail, fix)
    return limit.model_copy(update={"held": held, "is_assumed": bool(assumed_pool)})


@cached_per_model
def _group_usage_by_server(model: Model) -> dict[str, list[ConnectionUsageEstimate]]:
    return group_by_key((x.member.name, x) for x in estimate_connection_usage(model))


def _count_held_connections(model: Model, server: str, pools: list[CallerPool]) -> int:
    """Return the connections that these pools hold at the scenario's load, over all tasks."""
    demands = {x.key_path: x for x in _group_usage_by_server(model).get(server, ())}
    total = 0
    for pool in pools:
        if demand := demands.get(pool.key_paths[0]):
            total += estimate_held_connections(model, demand)
        else:  # No request reaches it, so it has only what it opens in advance.
            policy = pool.call.connection
            eager = policy.size if policy.is_channel else policy.min_size
            total += pool.task_count * min(eager, policy.max_kept_connections)
    return total


class ConnectionCap(NamedTuple):
    """The maximum number of incoming connections that a task accepts.

    Attributes:
        connections: The maximum.
        cause_code: "connections" if the server's connection limit sets the maximum, or "open_files"
            if the limit on open files does.
    """

    connections: int
    cause_code: Literal["connections", "open_files"]


def find_connection_cap(model: Model, task: Task) -> ConnectionCap | None:
    """Return the limit on incoming connections that the simulation enforces for a task, if any.

    The default limit on open files depends on the Docker Engine version, so it is enforced only if
    the scenario names the version.
    """
    own = task.spec.work.connections
    default = _find_default_connection_limits(model).get(task.endpoint)
    files = _find_open_file_limit(model, task)
    caps = [ConnectionCap(maximum, "connections") for maximum in [own or default] if maximum]
    if 0 < files < HIGHEST_ENFORCED_OPEN_FILE_LIMIT:
        scenario = model.scenario
        available = files - RESERVED_FILE_DESCRIPTORS
        if scenario.sessions and identify_endpoint(scenario, task.endpoint).role == "proxy":
            available //= 2  # Each session also has a connection to its backend.
        caps.append(ConnectionCap(available, "open_files"))
    return min(caps, default=None)


def _find_open_file_limit(model: Model, task: Task) -> int:
    """Return a task's limit on open files, or 0 if it is unknown or limits no connections."""
    if forks_per_connection(model, task.endpoint):
        return 0
    engine = model.scenario.nodes[task.node.group].engine or model.scenario.swarm.engine
    return task.spec.ulimits.nofile or (
        open_file_limit(model, task.endpoint, [engine]) if engine else 0
    )


@cached_per_swarm
def _find_default_connection_limits(model: Model) -> dict[str, int]:
    """Return the connection limits that the simulation may enforce by default, by service name.

    A service is included only if all its callers set their connection pool sizes explicitly.
    Otherwise, a pool size that netsim merely assumed could make requests fail.
    """
    scenario = model.scenario
    if any("connection" in each.path for each in scenario.assumptions):
        return {}
    limits = {}
    for name in scenario.endpoints:
        calls = model.graph.list_calls_to(name)
        if not calls or any(call.spec.connection.is_pool_assumed for call in calls):
            continue
        if maximum := _max_connections(scenario, name):
            limits[name] = maximum
    return limits


def enforced_connection_limits(model: Model, *, are_pools_full: bool = False) -> Iterator[Limit]:
    """Yield the limits on connections and open files that the simulation enforces.

    Their usage is that at the scenario's load, unless `are_pools_full`, as in an overload.
    """
    for limit in _list_enforced_limits(model):
        yield limit if are_pools_full else limit.model_copy(update={"used": limit.used_at_load})


@cached_per_swarm
def _list_enforced_limits(model: Model) -> list[Limit]:
    limits = []
    for limit in (*check_max_connections(model), *check_open_files(model)):
        task = next(iter(model.tasks_of(limit.where)), None)
        if task is None or (
            find_connection_cap(model, task)
            and (limit.id == "connections" or _find_open_file_limit(model, task))
        ):
            limits.append(limit)
    return limits
