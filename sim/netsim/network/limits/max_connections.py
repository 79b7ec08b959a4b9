"""Connection limits of server programs, such as PostgreSQL's max_connections."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.messages import message
from netsim.network.limits.base import Limit, limit_rule, make_limit, scenario_key_path_of_endpoint
from netsim.network.model.entities import Model
from netsim.scenario.call_graph import iter_calls, resolve_target_to_endpoint
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.scenario.software_presets import find_preset_for_image, load_preset

#: Pool size assumed for a call that does not set one. This is the default of HikariCP and
#: node-postgres. SQLAlchemy keeps 5 connections and opens 10 more under load.
ASSUMED_CONNECTION_POOL_SIZE = 10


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


def enforced_connection_limits(model: Model) -> Iterator[Limit]:
    """Yield the connection limits set in `work.connections`, which the simulation enforces."""
    for limit in check_max_connections(model):
        if model.scenario.endpoints[limit.where].work.connections is not None:
            yield limit
