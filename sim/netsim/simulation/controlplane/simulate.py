"""Builds a control plane with its faults and operations, and runs it without load."""

from __future__ import annotations

from collections.abc import Callable, Sequence

import numpy as np

from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.results.records.run_record import FAILOVER_MILESTONES, RunRecord
from netsim.scenario.schema.root import Scenario
from netsim.simulation.controlplane.agents.memory import OomKills
from netsim.simulation.controlplane.cpu_feedback import CpuUsageTrace
from netsim.simulation.controlplane.faults.injection import FaultInjector
from netsim.simulation.controlplane.faults.operations import OperationRunner
from netsim.simulation.controlplane.faults.power import NodePower
from netsim.simulation.controlplane.kv.cluster import KvCluster
from netsim.simulation.controlplane.link_feedback import LINK_SAMPLES_PER_GOSSIP_TICK, LinkLoadTrace
from netsim.simulation.controlplane.managers.autoscale import ScalingDecisionOrOomKills
from netsim.simulation.controlplane.outcomes import evaluate_recovery_outcomes
from netsim.simulation.controlplane.service_counters import collect_service_counters
from netsim.simulation.controlplane.swarm import SwarmCluster
from netsim.simulation.environment import SimpyProcessGenerator

#: The number of intervals in the time series of a run.
TIME_SERIES_INTERVALS_PER_RUN = 60


def simulate_control_plane(
    scenario: Scenario,
    model: Model,
    seed: int,
    replication: int,
    on_progress: Callable[[int], None] | None = None,
    stop: Callable[[], bool] | None = None,
) -> RunRecord:
    """Simulate one run of a scenario that has no load.

    Args:
        scenario: The scenario.
        model: The model built from the scenario.
        seed: The random seed.
        replication: The index of the run, which selects its random streams.
        on_progress: Called with the simulated time (ps) after each simulated second.
        stop: Polled after each simulated second. The run ends early if it returns True.

    Returns:
        The record of the run, without workloads and resources.
    """
    swarm = build_swarm(model, seed, replication)
    for until_ps in range(swarm.env.now_ps + PS_PER_S, scenario.duration + PS_PER_S, PS_PER_S):
        swarm.env.run_until_ps(min(until_ps, scenario.duration))
        if on_progress is not None:
            on_progress(swarm.env.now_ps)
        if stop is not None and stop():
            break
    return RunRecord(
        seed=seed,
        replication=replication,
        duration_ps=scenario.duration,
        complete=swarm.env.now_ps >= scenario.duration,
        simulated_ps=swarm.env.now_ps + scenario.warmup_ps,
        events=0,
        slice_ps=max(1, scenario.duration // TIME_SERIES_INTERVALS_PER_RUN),
        workloads={},
        resources={},
        timeline=swarm.timeline,
        failovers=collect_failovers(swarm),
        outcomes=evaluate_recovery_outcomes(swarm),
        removed_by_node_s=collect_backend_removal_times(swarm),
        services=collect_service_counters(swarm),
    )


def collect_failovers(swarm: SwarmCluster) -> list[dict[str, str | float | None]]:
    """Return the label, start time and milestones (s) of each fault and operation so far."""
    names = [name for name in FAILOVER_MILESTONES if name != "takeover_s" or swarm.vrrp is not None]
    return [
        {
            "fault": record.label,
            "at_s": record.at_ps / PS_PER_S,
            **{name: record.milestone_times_s.get(name) for name in names},
        }
        for record in swarm.failovers.records
    ]


def collect_backend_removal_times(swarm: SwarmCluster) -> list[dict[str, float]]:
    """Return how many seconds each node took to stop sending traffic to lost tasks.

    The list has one dictionary, keyed by node name, for each fault and operation.
    """
    return [
        {
            swarm.underlay.names[node]: (at_ps - record.at_ps) / PS_PER_S
            for node, at_ps in sorted(
                record.backend_removed_at_ps_by_node.items(), key=lambda item: item[1]
            )
        }
        for record in swarm.failovers.records
    ]


def build_swarm(
    model: Model,
    seed: int,
    replication: int,
    reactions: Sequence[ScalingDecisionOrOomKills] = (),
    link_load: LinkLoadTrace | None = None,
    cpu_usage: CpuUsageTrace | None = None,
) -> SwarmCluster:
    """Create a control plane with all its faults and operations scheduled.

    Args:
        model: The model of the scenario.
        seed: The random seed.
        replication: The index of the run, which selects its random streams.
        reactions: Scaling decisions and OOM kills that earlier data plane passes found.
        link_load: Congestion measured in an earlier pass. It delays control messages and pulls.
        cpu_usage: CPU usage measured in an earlier pass. It slows down dockerd and jobs.

    Returns:
        The control plane, with its clock at the start of the warm-up.
    """
    cluster_class = SwarmCluster if model.scenario.cluster_store is None else KvCluster
    swarm = cluster_class(model, seed, replication)
    for reaction in reactions:
        swarm.env.process(_replay_scaling_or_oom_kills(swarm, reaction))
    power = NodePower(swarm)
    FaultInjector(swarm, power)
    OperationRunner(swarm, power)
    if link_load is not None:
        swarm.agents.pulls.link_load = link_load
        swarm.env.process(_replay_congestion(swarm, link_load))
    if cpu_usage is not None:
        swarm.cpus.apply_measured_cpu_usage(cpu_usage)
    swarm.env.process(swarm.poll_failover_recovery())
    return swarm


def _replay_scaling_or_oom_kills(
    swarm: SwarmCluster, reaction: ScalingDecisionOrOomKills
) -> SimpyProcessGenerator:
    yield swarm.env.timeout_ps(reaction.at_ps - swarm.env.now_ps)
    if isinstance(reaction, OomKills):
        swarm.oom_killer.replay_oom_kills(reaction)
    else:
        swarm.log("autoscale", reaction.service, reaction.timeline_detail)
        yield from swarm.orchestrator.scale(reaction.service, reaction.replicas)


def _replay_congestion(swarm: SwarmCluster, trace: LinkLoadTrace) -> SimpyProcessGenerator:
    for at_ps, delay_steps, full_samples in trace.congestion_changes:
        yield swarm.env.timeout_ps(at_ps - swarm.env.now_ps)
        delay_ps = delay_steps.astype(np.int64) * trace.delay_resolution_ps
        if swarm.underlay.set_congestion(delay_ps, full_samples / LINK_SAMPLES_PER_GOSSIP_TICK):
            swarm.on_connectivity_change()
