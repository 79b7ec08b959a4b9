"""Runs the control plane on its own and converts what it does to data plane commands."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from netsim.network.build import TaskAddedDuringRun, copy_model_with_runtime_tasks
from netsim.network.model.entities import Model
from netsim.results.records.resource_table import ResourceTable
from netsim.results.records.run_record import RecoveryOutcome, RunRecord
from netsim.simulation.controlplane.agents.cpu_bound_tasks import CpuBoundThreadScheduler
from netsim.simulation.controlplane.agents.dockerd_cpu import DockerdCpu
from netsim.simulation.controlplane.agents.memory import ContainerMemoryAccountingEntry
from netsim.simulation.controlplane.agents.pulls import ImagePulls
from netsim.simulation.controlplane.cpu_feedback import CpuUsageTrace
from netsim.simulation.controlplane.link_feedback import LinkLoadTrace
from netsim.simulation.controlplane.managers.autoscale import ScalingDecisionOrOomKills
from netsim.simulation.controlplane.outcomes import evaluate_recovery_outcomes
from netsim.simulation.controlplane.service_counters import collect_service_counters
from netsim.simulation.controlplane.simulate import (
    build_swarm,
    collect_backend_removal_times,
    collect_failovers,
)
from netsim.simulation.coupling.connect import connect_data_plane
from netsim.simulation.dataplane.commands import DataPlaneCommand
from netsim.simulation.dataplane.engine import MAX_REQUEST_DRAIN_TIME_PS


@dataclass(frozen=True, slots=True)
class ControlPlaneTrace:
    """The data plane commands and the results from one simulation of the control plane.

    Attributes:
        model: The model, including `runtime_tasks`.
        commands: The commands for the data plane.
        runtime_tasks: The tasks that were started during the run.
        image_pulls: The image pulls, with their rates over time.
        machine_cpus: The CPU demand of dockerd and of busy threads on each machine.
        container_processes: The container processes that use memory.
    """

    model: Model
    commands: list[DataPlaneCommand]
    runtime_tasks: list[TaskAddedDuringRun] = field(default_factory=list)
    timeline: list[dict[str, object]] = field(default_factory=list)
    failovers: list[dict[str, str | float | None]] = field(default_factory=list)
    outcomes: list[RecoveryOutcome] = field(default_factory=list)
    backend_removal_times_s: list[dict[str, float]] = field(default_factory=list)
    service_counters: dict[str, dict[str, float | None]] = field(default_factory=dict)
    image_pulls: ImagePulls | None = None
    machine_cpus: Sequence[tuple[DockerdCpu, CpuBoundThreadScheduler]] = ()
    container_processes: Sequence[ContainerMemoryAccountingEntry] = ()

    def merge_into_run_record(self, record: RunRecord) -> RunRecord:
        """Return a copy of a data plane's record with the control plane's results.

        The worker pools of runtime tasks are left out, because they differ from run to run.
        """
        runtime_pools = {f"{task.name}/workers" for task in self.runtime_tasks}
        return replace(
            record,
            timeline=self.timeline,
            failovers=self.failovers,
            outcomes=self.outcomes,
            removed_by_node_s=self.backend_removal_times_s,
            services=self.service_counters,
            resources=ResourceTable.from_records(record.resources).without(runtime_pools),
        )


def run_control_plane(
    model: Model,
    seed: int,
    replication: int,
    reactions: Sequence[ScalingDecisionOrOomKills] = (),
    link_load: LinkLoadTrace | None = None,
    cpu_usage: CpuUsageTrace | None = None,
) -> ControlPlaneTrace:
    """Run the control plane from start to end. The arguments are those of `build_swarm`."""
    scenario = model.scenario
    swarm = build_swarm(model, seed, replication, reactions, link_load, cpu_usage)
    commands: list[DataPlaneCommand] = []
    connect_data_plane(swarm, commands.append)
    swarm.env.run_until_ps(scenario.duration)
    timeline, failovers = list(swarm.timeline), collect_failovers(swarm)
    removal_times = collect_backend_removal_times(swarm)
    outcomes = evaluate_recovery_outcomes(swarm)
    service_counters = collect_service_counters(swarm, reactions)
    # Requests that are in flight at the end still need commands while they drain.
    swarm.env.run_until_ps(scenario.duration + MAX_REQUEST_DRAIN_TIME_PS)
    runtime_tasks = swarm.channel.runtime_tasks
    full_model = copy_model_with_runtime_tasks(model, runtime_tasks)
    return ControlPlaneTrace(
        model=full_model,
        commands=commands,
        runtime_tasks=runtime_tasks,
        timeline=timeline,
        failovers=failovers,
        outcomes=outcomes,
        backend_removal_times_s=removal_times,
        service_counters=service_counters,
        image_pulls=swarm.agents.pulls,
        machine_cpus=swarm.cpus.machines,
        container_processes=swarm.oom_killer.processes,
    )


class ControlPlaneCache:
    """Caches a control plane simulation for scenarios that differ only in their service calls."""

    def __init__(self) -> None:
        self._trace: ControlPlaneTrace | None = None

    def get_trace(self, model: Model, seed: int, replication: int) -> ControlPlaneTrace:
        """Return the result of `run_control_plane`, which runs only on the first call."""
        if self._trace is None:
            self._trace = run_control_plane(model, seed, replication)
            return self._trace
        services = model.scenario.services
        tasks = [task._replace(spec=services[task.service]) for task in self._trace.runtime_tasks]
        by_name = {task.name: task for task in tasks}
        commands = [
            c if c.task is None else replace(c, task=by_name[c.subject])
            for c in self._trace.commands
        ]
        full_model = copy_model_with_runtime_tasks(model, tasks)
        return replace(self._trace, model=full_model, commands=commands, runtime_tasks=tasks)
