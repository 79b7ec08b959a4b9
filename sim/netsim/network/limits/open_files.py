"""Open files of processes in containers: each connection is one, and the engine's release says how many they may have."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from netsim.core.time_units import PS_PER_S
from netsim.network.limits.base import NEAR, Limit, rule
from netsim.network.limits.connections import openings
from netsim.network.model.entities import Model
from netsim.scenario.call_graph import party_of, spec_of
from netsim.scenario.engine_versions import fact
from netsim.scenario.images import raised_open_files


def held(model: Model) -> dict[str, float]:
    """How many connections are open at once at a task of each service and at each container, its own and those of its clients."""
    files: dict[str, float] = {}
    for one in openings(model):
        party = party_of(model.scenario, one.to, one.source)
        spec, tasks = spec_of(model.scenario, party), len(model.party_tasks(party))
        if spec is not None and tasks:
            lasts_s = (spec.work.cpu.mean + spec.work.io_wait.mean) / PS_PER_S
            files[party] = files.get(party, 0.0) + (one.kept + one.per_s * lasts_s) / tasks
        if one.source in model.scenario.services or one.source in model.scenario.containers:
            files[one.source] = files.get(one.source, 0.0) + one.kept / max(1, one.clients)
    return files


def most(model: Model, party: str, releases: Iterable[str]) -> int:
    """How many files a process of a party may open on all of these releases of Docker Engine, with what its program does about it."""
    spec = spec_of(model.scenario, party)
    raised = (raised_open_files(spec.image.name) if spec is not None else None) or 0
    return max(raised, min((int(fact("open_files", release)) for release in releases), default=0))


@rule
def open_files(model: Model) -> Iterator[Limit]:
    """A process may raise its limit, as many programs do; so it is a risk, told only where it is near."""
    for party, used in held(model).items():
        groups = {task.node.group for task in model.party_tasks(party)}
        room_for = most(model, party, set(map(model.scenario.release, groups)))
        if used > NEAR * room_for > 0:
            room = "services" if party in model.scenario.services else "containers"
            yield Limit(
                "open-files",
                f"a task of {party}",
                round(used),
                room_for,
                (room, party),
                False,
                "connections, each an open file: the soft limit of processes in containers",
                "ulimits: {nofile: 65536}, or a server that raises its limit itself (nginx: worker_rlimit_nofile)",
            )
