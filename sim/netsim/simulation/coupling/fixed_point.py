"""Simulates one run with load by alternating between the control plane and the data plane.

The control plane runs first, on an idle network, and the data plane applies its commands. If the
load never delays control messages, image pulls, container starts or jobs, that is the result.
Otherwise the control plane runs again with the measured load, until its commands stop changing.
Everything before the first changed command is final, so each pass makes progress. Autoscaling
decisions and out-of-memory kills caused by requests are found in the same way.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial

from netsim.core.messages import Message, message
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.model.resource_labels import resource_label
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.results.records.run_record import RunRecord
from netsim.scenario.problems import format_key_path
from netsim.scenario.schema.root import Scenario
from netsim.scenario.validation.unsupported import iter_features_unsupported_with_task_changes
from netsim.simulation.controlplane.cpu_feedback import (
    MAX_CPU_FEEDBACK_PASSES,
    CpuUsageRecorder,
    CpuUsageTrace,
)
from netsim.simulation.controlplane.gossip.traffic import build_idle_gossip_commands
from netsim.simulation.controlplane.link_feedback import LinkLoadRecorder, LinkLoadTrace
from netsim.simulation.controlplane.managers.autoscale import (
    AutoscaleAndOomKillDetector,
    ScalingDecisionOrOomKills,
)
from netsim.simulation.controlplane.transmitters import ParallelLinkGroups
from netsim.simulation.coupling.control_events import (
    ControlPlaneCache,
    ControlPlaneTrace,
    run_control_plane,
)
from netsim.simulation.dataplane.commands import DataPlaneCommand
from netsim.simulation.dataplane.engine import (
    DataPlane,
    StopCallback,
    combine_progress_and_stop_callbacks,
    drain_requests,
)
from netsim.simulation.dataplane.setup.topology import Topology

#: After this many repeated passes, the last one is accepted with a warning.
MAX_FIXED_POINT_PASSES = 12


def simulate_with_control_plane(
    create_plane: Callable[[Topology, StopCallback], DataPlane],
    scenario: Scenario,
    model: Model,
    seed: int,
    replication: int,
    on_progress: Callable[[int], None] | None = None,
    stop: Callable[[], bool] | None = None,
    *,
    keep_requests: bool = False,
    cache: ControlPlaneCache | None = None,
) -> RunRecord:
    """Simulate one run of a scenario with both its load and its control plane.

    Args:
        create_plane: The data plane class, compiled or interpreted.
        scenario: The scenario.
        model: The model built from the scenario.
        seed: The random seed.
        replication: The index of the run, which selects its random streams.
        on_progress: Called with the simulated time (ps), which never decreases between passes.
        stop: Polled during the run, which ends early if it returns True.
        keep_requests: Whether to keep a record of every request.
        cache: Shares the first control plane pass with similar scenarios.

    Returns:
        The data plane's record, with the timeline and failovers of the control plane.
    """
    report_progress = combine_progress_and_stop_callbacks(on_progress, stop)
    latest_ps = -scenario.warmup_ps

    def report_latest(now_ps: int) -> bool:
        nonlocal latest_ps
        latest_ps = max(latest_ps, now_ps)
        return report_progress(latest_ps)

    return ControlAndDataPlaneFixedPointSolver(
        create_plane,
        model,
        seed,
        replication,
        report_latest,
        keep_requests=keep_requests,
        cache=cache,
    ).run()


class ControlAndDataPlaneFixedPointSolver:
    """Alternates control plane and data plane simulations of one run until they are consistent.

    `reactions`, `link_load` and `cpu_usage` hold what the data plane passes have measured so far.
    """

    def __init__(
        self,
        create_plane: Callable[[Topology, StopCallback], DataPlane],
        model: Model,
        seed: int,
        replication: int,
        progress: StopCallback,
        *,
        keep_requests: bool = False,
        cache: ControlPlaneCache | None = None,
    ) -> None:
        self.create_plane = create_plane
        self.model, self.scenario = model, model.scenario
        self.seed, self.replication = seed, replication
        self.progress, self.keep_requests, self.cache = progress, keep_requests, cache
        self.transmitters = ParallelLinkGroups(model)
        self.start_ps = -model.scenario.warmup_ps
        self.reactions: list[ScalingDecisionOrOomKills] = []
        self.link_load: LinkLoadTrace | None = None
        self.cpu_usage: CpuUsageTrace | None = None
        self.cpu_feedback_count, self.passes_left = 0, MAX_FIXED_POINT_PASSES
        self.warnings: list[Message] = []

    def run(self) -> RunRecord:
        """Simulate both planes repeatedly until they agree, and return the final run record."""
        if self.scenario.has_task_changes:
            trace = self.run_control_plane()
        else:
            idle = build_idle_gossip_commands(
                self.model, self.transmitters, load_swarm_constants(), self.start_ps
            )
            trace = ControlPlaneTrace(self.model, list(idle))
        while True:
            plane, link_load, cpus, reaction = self.run_data_plane(trace)
            applied = trace
            if not plane.stopped and self._save_link_and_cpu_load_if_significant(
                trace, link_load, cpus
            ):
                trace = self.run_control_plane()
                if self._should_repeat_data_plane(applied, trace, plane.now_ps):
                    continue
            if reaction is None:
                break
            self.reactions.append(reaction)
            trace = self.run_control_plane()
        record = replace(trace, runtime_tasks=applied.runtime_tasks).merge_into_run_record(
            drain_requests(plane)
        )
        return replace(
            record,
            warnings=[*record.warnings, *self._list_control_delay_warnings(), *self.warnings],
        )

    def run_control_plane(self) -> ControlPlaneTrace:
        """Simulate the control plane under the link load, CPU usage and events measured so far."""
        run = self.model, self.seed, self.replication
        if self.cache and not self.reactions and self.link_load is None and self.cpu_usage is None:
            return self.cache.get_trace(*run)
        return run_control_plane(*run, self.reactions, self.link_load, self.cpu_usage)

    def run_data_plane(
        self, trace: ControlPlaneTrace
    ) -> tuple[DataPlane, LinkLoadTrace, CpuUsageRecorder, ScalingDecisionOrOomKills | None]:
        """Simulate the data plane once, applying the control plane's commands from `trace`.

        The simulation stops early if the load triggers a new autoscaling or out-of-memory event.

        Returns:
            The data plane, its measured link load, its measured CPU usage, and the new event.
            The event is None if there was none.
        """
        world = Topology(
            self.scenario,
            self.model,
            self.seed,
            self.replication,
            keep_requests=self.keep_requests,
        )
        plane = self.create_plane(world, self.progress)
        may_pull = self.scenario.has_task_changes and _may_pull_images(self.scenario)
        links = LinkLoadRecorder(
            plane, self.transmitters, load_swarm_constants(), record_rates=may_pull
        )
        cpus = CpuUsageRecorder(self.model, self.start_ps)
        # CPU usage matters only if containers start, stop or compute.
        advance = (
            partial(cpus.advance_and_sample, run_until=links.advance_and_sample)
            if trace.machine_cpus
            else links.advance_and_sample
        )
        plane.apply(trace.commands)
        finder = AutoscaleAndOomKillDetector(trace.model, trace.container_processes, self.reactions)
        reaction = finder.run_until_scaling_or_oom_kill(plane, advance)
        return plane, links.trace.cap_delays_to_keep_fifo_order(), cpus, reaction

    def _save_link_and_cpu_load_if_significant(
        self, trace: ControlPlaneTrace, link_load: LinkLoadTrace, cpus: CpuUsageRecorder
    ) -> bool:
        """Save the measured link load and CPU usage if they would affect the control plane.

        Returns True if either was saved. Insignificant measurements are discarded, so that noise
        does not cause further iterations.
        """
        pulls = trace.image_pulls
        if self.link_load is None:
            links_matter = bool(
                link_load.congestion_changes or (pulls and pulls.is_slowed_by_link_load(link_load))
            )
        else:
            has_pulls = bool(pulls and pulls.rate_history)
            links_matter = has_pulls or not self.link_load.has_same_congestion(link_load)
        if links_matter:
            self.link_load = link_load
        can_feed_back = self.cpu_feedback_count < MAX_CPU_FEEDBACK_PASSES + len(self.reactions)
        if can_feed_back and cpus.would_shift_task_timing(trace.machine_cpus):
            self.cpu_usage = cpus.build_trace(trace.machine_cpus)
            self.cpu_feedback_count += 1
            return True
        return links_matter

    def _should_repeat_data_plane(
        self, old: ControlPlaneTrace, new: ControlPlaneTrace, until_ps: int
    ) -> bool:
        """Return whether to simulate the data plane again because its commands have changed.

        The result is False, with a warning, if no further pass is allowed.
        """
        since_ps = find_first_command_difference(
            old.commands, new.commands, self.start_ps, until_ps
        )
        if since_ps is None:
            return False
        self.passes_left -= 1
        if not self.scenario.has_task_changes and (
            problem := next(iter(iter_features_unsupported_with_task_changes(self.scenario)), None)
        ):
            self.warnings.append(
                message("swarm.false_failures_ignored", key=format_key_path(problem[0]))
            )
            return False
        if self.passes_left <= 0:
            since_s, run = since_ps / PS_PER_S, self.replication + 1
            self.warnings.append(
                message(
                    "swarm.not_converged", passes=MAX_FIXED_POINT_PASSES, since_s=since_s, run=run
                )
            )
        return self.passes_left > 0

    def _list_control_delay_warnings(self) -> Iterator[Message]:
        """Yield a warning if control messages queue for longer than a gossip probe waits."""
        if self.link_load is None or not self.link_load.congestion_changes:
            return
        (delay_ps, resource) = self.link_load.find_longest_queue_delay_and_link(self.transmitters)
        constants = load_swarm_constants()
        if delay_ps >= constants.probe_timeout_ps:
            yield message(
                "swarm.control_traffic_delayed",
                resource=resource_label(resource),
                delay_s=delay_ps / PS_PER_S,
                probe_timeout_s=constants.probe_timeout_ps / PS_PER_S,
                heartbeat_timeout_s=constants.rpc_timeout_ps / PS_PER_S,
            )


def _may_pull_images(scenario: Scenario) -> bool:
    return any(service.image.size for service in scenario.services.values()) or any(
        "image" in changes
        for operation in scenario.operations
        for changes in (operation.update or {}).values()
    )


def find_first_command_difference(
    first: Sequence[DataPlaneCommand],
    second: Sequence[DataPlaneCommand],
    start_ps: int,
    until_ps: int,
) -> int | None:
    """Return the earliest time (ps) at which two lists of data plane commands differ.

    Returns None if they are the same up to `until_ps`. Commands at `start_ps` are ignored, because
    they only declare the tasks that will exist.
    """
    differences = set(_list_command_times_and_contents(first, until_ps)) ^ set(
        _list_command_times_and_contents(second, until_ps)
    )
    return min((at_ps for at_ps, _ in differences if at_ps > start_ps), default=None)


def _list_command_times_and_contents(
    commands: Sequence[DataPlaneCommand], until_ps: int
) -> Iterator[tuple[int, object]]:
    """Yield the time and content of each command that takes effect before `until_ps`."""
    for c in commands:
        nodes = None if c.nodes is None else c.nodes.tobytes()
        if c.at_ps < until_ps:
            yield c.at_ps, (c.kind, c.subject, c.value, c.link, c.groups, c.network, nodes)
