"""What a control plane does in a run under load, as changes for the data plane; `netsim.simulation.coupling.fixed_point` lets both run."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

import numpy as np

from netsim.network.build import RuntimeTask, with_runtime_tasks
from netsim.network.model.entities import DEFAULT_BRIDGE, Model
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import RecoveryOutcome, RunRecord
from netsim.scenario.schema.root import Scenario
from netsim.simulation.controlplane.agents.memory import Process
from netsim.simulation.controlplane.cpu_feedback import Use
from netsim.simulation.controlplane.faults.lb_health_checks import away, entry_checks
from netsim.simulation.controlplane.journal import Journal
from netsim.simulation.controlplane.link_feedback import Load
from netsim.simulation.controlplane.managers.autoscale import Reaction
from netsim.simulation.controlplane.outcomes import outcomes
from netsim.simulation.controlplane.service_counters import counted
from netsim.simulation.coupling.address_reuse import given_again
from netsim.simulation.coupling.host_ports import local_rows, port_rows
from netsim.simulation.coupling.network_changes import moves
from netsim.simulation.dataplane.commands import Change, What
from netsim.simulation.dataplane.engine import DRAIN_PS

if TYPE_CHECKING:
    from netsim.simulation.controlplane.agents.cpu_bound_tasks import Computing
    from netsim.simulation.controlplane.agents.dockerd_cpu import Cores
    from netsim.simulation.controlplane.agents.pulls import Pulls


@dataclass(frozen=True, slots=True)
class Managed:
    """What a control plane has done in a run: its changes for a data plane whose ``model`` has all tasks of
    ``later``, too, and what is told of it. ``pulls``: those of images; ``machines``: of each, what containers
    that start and stop and jobs had; ``processes``: those that take memory."""

    model: Model
    later: list[RuntimeTask]
    changes: list[Change]
    timeline: list[dict[str, object]]
    failovers: list[dict[str, str | float | None]]
    outcomes: list[RecoveryOutcome]
    views: list[dict[str, float]]
    services: dict[str, dict[str, float | None]]
    pulls: Pulls | None = None
    machines: Sequence[tuple[Cores, Computing]] = ()
    processes: Sequence[Process] = ()

    def told(self, record: RunRecord) -> RunRecord:
        """A data plane's record with it."""
        later = {f"{task.name}/workers" for task in self.later}
        return replace(
            record,
            timeline=self.timeline,
            failovers=self.failovers,
            outcomes=self.outcomes,
            removed_by_node_s=self.views,
            services=self.services,
            resources=ResourceTable.from_records(record.resources).without(later),
        )


def managed(
    model: Model,
    seed: int,
    replication: int,
    reactions: Sequence[Reaction] = (),
    load: Load | None = None,
    use: Use | None = None,
) -> Managed:
    """Let a control plane run by itself, with what is done about the load as it was seen, and with the data's load where its
    messages pass and on the cores."""
    from netsim.simulation.controlplane.simulate import (
        build,
        failovers,
        views,
    )  # loaded only where something happens to a swarm

    scenario, start_ps = model.scenario, -model.scenario.warmup_ps
    swarm = build(model, seed, replication, reactions, load, use)
    swarm.env.run(scenario.duration)
    timeline, marks, seen = list(swarm.timeline), failovers(swarm), views(swarm)
    services, ended = counted(swarm, reactions), outcomes(swarm)
    swarm.env.run(scenario.duration + DRAIN_PS)
    journal = swarm.journal
    whole = with_runtime_tasks(model, journal.later)
    changes = [
        *absent(journal, start_ps, len(model.nodes)),
        *outside(model, start_ps),
        *given_again(whole, journal.changes, start_ps),
        *local_rows(whole, {new.name for new in journal.later}, journal.changes, start_ps),
        *moves(whole, journal.changes, start_ps),
        *entry_checks(scenario, model, journal.changes),
        *port_rows(
            whole,
            {new.name for new in journal.later},
            journal.changes,
            away(model, journal.changes),
            start_ps,
        ),
        *addresses(scenario, journal, start_ps),
    ]
    agents = swarm.agents
    return Managed(
        whole,
        journal.later,
        changes,
        timeline,
        marks,
        ended,
        seen,
        services,
        agents.pulls,
        agents.by_machine(),
        agents.memory.processes,
    )


class SameSwarm:
    """The control plane of one replication of scenarios between which it sees no difference, since only calls of their services
    differ: as long as it knows nothing of load, it runs once."""

    def __init__(self) -> None:
        self._first: Managed | None = None

    def managed(self, model: Model, seed: int, replication: int) -> Managed:
        """As `managed`, for a model of one of these scenarios."""
        first = self._first
        if first is None:
            self._first = managed(model, seed, replication)
            return self._first
        services = model.scenario.services
        later = [new._replace(spec=services[new.service]) for new in first.later]
        return replace(first, model=with_runtime_tasks(model, later), later=later)


def absent(journal: Journal, now_ps: int, nodes: int) -> Iterator[Change]:
    """Tasks of later are in no list when the clock starts."""
    for task in journal.later:
        yield Change(What.BACKEND_REMOVE, task.name, times_ps=np.full(nodes, now_ps, np.int64))
        yield Change(What.SHOWN_REMOVE, task.name, now_ps)


def outside(model: Model, now_ps: int) -> Iterator[Change]:
    """Containers are not yet on the networks that they join later."""
    for name, container in model.containers.items():
        for network in model.scenario.container_networks(name):
            if network not in container.spec.networks and network != DEFAULT_BRIDGE:
                yield Change(What.DETACH, name, network=network, at_ps=now_ps)
                yield Change(What.NAME_REMOVE, name, network=network, at_ps=now_ps)


def addresses(scenario: Scenario, journal: Journal, start_ps: int) -> Iterator[Change]:
    """Where the virtual address of the entry is. Who opens a connection is half a round trip away from the edge, so what
    comes to a node from then on has been sent to it so much earlier."""
    before = ""
    for at, name in journal.addresses:
        yield Change(What.ENTRY_ADDRESS, name, at)
        sent = max(start_ps, at - scenario.outside.rtt // 2)
        if name and name != before:
            yield Change(What.ENTRY_IN, name, sent)
            for other in [before] if before else scenario.node_names():
                if other != name:
                    yield Change(What.ENTRY_OUT, other, sent)
            before = name
