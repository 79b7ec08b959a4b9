"""Connections that a program takes at the same time, by its own settings: the next one gets an error, as from PostgreSQL."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.network.limits.base import Limit, rule
from netsim.network.model.entities import Model
from netsim.scenario.call_graph import party_of, spec_of, written_calls
from netsim.scenario.schema.services import Container, Service
from netsim.scenario.software_presets import by_image, program

#: What a caller's task keeps if nobody says it: the default of HikariCP and of node-postgres; SQLAlchemy keeps 5, and 10 more when it is busy.
USUAL_POOL = 10


def connection_limit(spec: Service | Container) -> int | None:
    """What is written, or what the program is known to take."""
    if spec.work.connections is not None:
        return spec.work.connections
    name = spec.software or by_image(spec.image.name)
    fact = program(name).get("work.connections") if name is not None and name != "unknown" else None
    return None if fact is None else int(fact["value"])


@rule
def program_connections(model: Model) -> Iterator[Limit]:
    """What all calling tasks keep open together, for each task that is called. Where a pool is not written, the simulation has no such limit."""
    scenario = model.scenario
    callers = scenario.parties
    for party in callers:
        spec, tasks = spec_of(scenario, party), len(model.party_tasks(party))
        most = None if spec is None else connection_limit(spec)
        if most is None or not tasks:
            continue
        kept, asking, written = 0, 0, True
        for name, caller in callers.items():
            calls = [
                call for _, call in written_calls(caller) if party_of(scenario, call.to) == party
            ]
            pools = [
                call.connection.pool for call in calls if "connection" in call.model_fields_set
            ]
            if calls:
                count = len(model.party_tasks(name))
                written &= len(pools) == len(calls)
                asking += count
                kept += count * (max(pools) if pools else USUAL_POOL)
        if not asking:
            continue
        used = round(kept / tasks)
        guess = (
            ""
            if written
            else f"; taken as {USUAL_POOL} for each of {asking} calling tasks, as nobody says it"
        )
        help = "a pooler before it, smaller pools, or more connections" if used > most else None
        if not written:
            help = f"calls: [{{to: {party}, connection: {{pool: N}}}}] says what is kept; beyond {most * tasks // asking} for each the next one is refused"
        room = "services" if party in scenario.services else "containers"
        yield Limit(
            "connections",
            f"a task of {party}",
            used,
            most,
            (room, party),
            False,
            f"connections that its callers keep open{guess}",
            help,
        )


def binding(model: Model) -> Iterator[Limit]:
    """Those that the simulation has, too."""
    scenario = model.scenario
    for limit in program_connections(model):
        spec = spec_of(scenario, str(limit.path[1]))
        if spec is not None and spec.work.connections is not None:
            yield limit
