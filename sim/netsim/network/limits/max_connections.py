"""Connection limits of server programs, such as PostgreSQL's max_connections."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Literal, NamedTuple

from netsim.core.messages import message
from netsim.network.limits.base import Limit, limit_rule, make_limit, scenario_key_path_of_endpoint
from netsim.network.limits.open_files import check_open_files, open_file_limit
from netsim.network.model.entities import Model, Task, cached_per_model
from netsim.scenario.call_graph import iter_calls, resolve_target_to_endpoint
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.scenario.software_presets import find_preset_for_image, load_preset

#: Pool size assumed for a call that does not set one. This is the default of HikariCP and
#: node-postgres. SQLAlchemy keeps 5 connections and opens 10 more under load.
ASSUMED_CONNECTION_POOL_SIZE = 10
#: Standard input, output and error, and the listening socket.
RESERVED_FILE_DESCRIPTORS = 4
#: Higher limits are not enforced, which saves counting the connections of every task.
MAX_ENFORCED_OPEN_FILES = 500_000


def _max_connections(spec: ServiceSpec | ContainerSpec) -> int | None:
    """Return how many connections a service's or container's server program accepts.

    The scenario's `work.connections` takes precedence over the program's known default. Returns
    None if neither is available.
    """
    if spec.work.connections is not None:
        return spec.work.connections
    name = spec.software or find_preset_for_image(spec.image.name)
    fact = (
        load_preset(name).get("work.connections")
        if name is not None and name != "unknown"
        else None
    )
    return None if fact is None else int(fact["value"])


@limit_rule
def check_max_connections(model: Model) -> Iterator[Limit]:
    """Check that each server task accepts enough connections for its callers' connection pools."""
    scenario = model.scenario
    for server, spec in scenario.endpoints.items():
        maximum, tasks = _max_connections(spec), len(model.tasks_of(server))
        if maximum is None or not tasks:
            continue
        connections, calling_tasks, is_assumed = 0, 0, False
        for name, caller in scenario.endpoints.items():
            calls = [
                call
                for _, call in iter_calls(caller)
                if resolve_target_to_endpoint(scenario, call.to) == server
            ]
            if calls:
                pools = [
                    call.connection.pool for call in calls if "connection" in call.model_fields_set
                ]
                count = len(model.tasks_of(name))
                is_assumed |= len(pools) < len(calls)
                calling_tasks += count
                connections += count * max(pools, default=ASSUMED_CONNECTION_POOL_SIZE)
        if calling_tasks:
            used = round(connections / tasks)
            yield make_limit(
                "connections",
                server,
                used,
                maximum,
                scenario_key_path_of_endpoint(model, server),
                message(
                    "limit.max_connections",
                    server=server,
                    used=used,
                    max=maximum,
                    calling_tasks=calling_tasks,
                    assumed_pool=ASSUMED_CONNECTION_POOL_SIZE if is_assumed else None,
                ),
                message(
                    "limit.fix_unknown_pool",
                    server=server,
                    max_pool=maximum * tasks // calling_tasks,
                )
                if is_assumed
                else message("limit.fix_max_connections"),
            )


class ConnectionCap(NamedTuple):
    """The number of connections that a task accepts, with the cause code of the limit."""

    connections: int
    cause_code: Literal["connections", "open_files"]


def find_connection_cap(model: Model, task: Task) -> ConnectionCap | None:
    """Return the limit on incoming connections that the simulation enforces for a task, if any.

    The default limit on open files depends on the Docker Engine version, so it is enforced only if
    the scenario names the version.
    """
    own, default = task.spec.work.connections, _find_known_maximums(model).get(task.endpoint)
    engine = model.scenario.nodes[task.node.group].engine or model.scenario.swarm.engine
    files = task.spec.ulimits.nofile or (
        open_file_limit(model, task.endpoint, [engine]) if engine else 0
    )
    caps = [ConnectionCap(maximum, "connections") for maximum in [own or default] if maximum]
    if 0 < files < MAX_ENFORCED_OPEN_FILES:
        caps.append(ConnectionCap(files - RESERVED_FILE_DESCRIPTORS, "open_files"))
    return min(caps, default=None)


@cached_per_model
def _find_known_maximums(model: Model) -> dict[str, int]:
    """Return the default limits of the server programs whose callers all set their pool sizes.

    An assumed pool size must not make requests fail.
    """
    scenario = model.scenario
    calls = [call for spec in scenario.endpoints.values() for _, call in iter_calls(spec)]
    assumed = {
        resolve_target_to_endpoint(scenario, call.to)
        for call in calls
        if "connection" not in call.model_fields_set
    }
    is_pool_assumed = any("connection" in each.path for each in scenario.assumptions)
    callees = {resolve_target_to_endpoint(scenario, call.to) for call in calls}
    return {
        name: maximum
        for name in (() if is_pool_assumed else callees - assumed)
        if name in scenario.endpoints and (maximum := _max_connections(scenario.endpoints[name]))
    }


def enforced_connection_limits(model: Model) -> Iterator[Limit]:
    """Yield the limits on connections and open files that the simulation enforces."""
    for limit in (*check_max_connections(model), *check_open_files(model)):
        if find_connection_cap(model, model.tasks_of(limit.where)[0]):
            yield limit
