"""One replication of a swarm without load: what its managers, agents and gossip do about faults and operations."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from netsim.network.model.entities import Model
from netsim.results.records.run_record import FAILOVER_MILESTONES, RunRecord
from netsim.scenario.schema.root import Scenario
from netsim.simulation.controlplane.cpu_feedback import Use
from netsim.simulation.controlplane.faults.injection import FaultInjector
from netsim.simulation.controlplane.faults.operations import Operations
from netsim.simulation.controlplane.link_feedback import Load, Replay
from netsim.simulation.controlplane.managers.autoscale import Reaction, carry_out
from netsim.simulation.controlplane.outcomes import outcomes
from netsim.simulation.controlplane.service_counters import counted
from netsim.simulation.controlplane.swarm import Swarm

SLICES = 60


def simulate(
    scenario: Scenario,
    model: Model,
    seed: int,
    replication: int,
    on_progress: Callable[[int], None] | None = None,
    stop: Callable[[], bool] | None = None,
) -> RunRecord:
    """From ``-warmup`` to the scenario's end, in steps of a second, between which Ctrl-C is heard."""
    swarm = build(model, seed, replication)
    step, complete = 10**12, True
    for until in range(swarm.env.now + step, scenario.duration + step, step):
        swarm.env.run(min(until, scenario.duration))
        if on_progress is not None:
            on_progress(swarm.env.now)
        if stop is not None and stop():
            complete = swarm.env.now >= scenario.duration
            break
    return RunRecord(
        seed=seed,
        replication=replication,
        duration_ps=scenario.duration,
        complete=complete,
        simulated_ps=swarm.env.now + scenario.warmup_ps,
        events=0,
        slice_ps=max(1, scenario.duration // SLICES),
        workloads={},
        resources={},
        timeline=swarm.timeline,
        failovers=failovers(swarm),
        outcomes=outcomes(swarm),
        removed_by_node_s=views(swarm),
        services=counted(swarm),
    )


def failovers(swarm: Swarm) -> list[dict[str, str | float | None]]:
    """The failover clock up to now: a row for each fault and operation."""
    numbers = [
        name for name in FAILOVER_MILESTONES if name != "takeover_s" or swarm.vrrp is not None
    ]
    return [
        {"fault": mark.text, "at_s": mark.at / 10**12, **{n: mark.times_s.get(n) for n in numbers}}
        for mark in swarm.clock.marks
    ]


def views(swarm: Swarm) -> list[dict[str, float]]:
    """For each row of the clock, when each node had dropped the rows of what was gone (s after the fault)."""
    names = swarm.underlay.names
    return [
        {
            names[node]: (at - mark.at) / 10**12
            for node, at in sorted(mark.views.items(), key=lambda item: item[1])
        }
        for mark in swarm.clock.marks
    ]


def build(
    model: Model,
    seed: int,
    replication: int,
    reactions: Sequence[Reaction] = (),
    load: Load | None = None,
    use: Use | None = None,
) -> Swarm:
    """A swarm with its faults and operations and what was done about its load, before its clock starts; ``load``: that of the
    data, which its messages feel; ``use``: what that takes of cores."""
    if model.scenario.cluster_store is not None:
        from netsim.simulation.controlplane.kv.cluster import Cluster  # it is a Swarm itself

        swarm: Swarm = Cluster(model, seed, replication)
    else:
        swarm = Swarm(model, seed, replication)
    carry_out(swarm, reactions)
    FaultInjector(swarm)
    Operations(swarm)
    if load is not None:
        Replay(swarm, load)
    if use is not None:
        swarm.agents.beside(use)
    swarm.env.process(swarm.watch())
    return swarm
