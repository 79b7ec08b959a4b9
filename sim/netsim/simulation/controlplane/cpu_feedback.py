"""Measures how much CPU the load leaves for starting and stopping containers and for jobs.

The data plane is sampled once per second. The CPU that requests leave idle is available for the
short work of dockerd. The speed of jobs follows from the CPU time that their threads actually got
in the data plane, which is less than the idle CPU because each thread stays on one core.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from netsim.core.arrays import Float64Array
from netsim.core.time_units import PS_PER_S
from netsim.network.model.entities import Model
from netsim.network.model.swarm_constants import load_swarm_constants
from netsim.simulation.dataplane.engine import DataPlane

if TYPE_CHECKING:
    from netsim.simulation.controlplane.agents.cpu_bound_tasks import CpuBoundThreadScheduler
    from netsim.simulation.controlplane.agents.dockerd_cpu import DockerdCpu

#: Below this idle fraction, requests queue for the CPU, so it is shared by number of threads.
MAX_IDLE_FRACTION_OF_SATURATED_CPU = 0.05
#: The number of recent samples used to extrapolate the speed of a job that runs longer.
SAMPLE_COUNT_TO_EXTRAPOLATE_JOB_SPEED = 10
#: How often measured CPU usage is fed back, in addition to once per scaling decision or OOM kill.
#: The second time already gives the completion times of jobs to within a few percent.
MAX_CPU_FEEDBACK_PASSES = 3
#: The smallest fraction of its CPU demand that any work gets, so that all work ends.
MIN_GRANTED_CPU_FRACTION = 1e-3


class CpuUsageTrace(NamedTuple):
    """The CPU usage measured while simulating requests, by time interval and machine.

    Attributes:
        interval_boundaries_ps: The boundaries of the intervals.
        idle_fraction: The fraction of the CPU that requests did not use.
        runnable_threads: The number of request threads that wanted a core.
        granted_job_cpu_fraction: The fraction of their CPU demand that busy threads got; NaN
            without any.
    """

    interval_boundaries_ps: list[int]
    idle_fraction: Float64Array
    runnable_threads: Float64Array
    granted_job_cpu_fraction: Float64Array


class SpareCpuCapacityTimeline:
    """CPU capacity of one machine that request processing leaves unused, over time."""

    def __init__(self, usage: CpuUsageTrace, machine: int, cores: float) -> None:
        self.edges_ps, self.cores = usage.interval_boundaries_ps, cores
        self._idle_fraction: list[float] = usage.idle_fraction[:, machine].tolist()
        self._runnable_threads: list[float] = usage.runnable_threads[:, machine].tolist()
        self._job_fraction: list[float] = usage.granted_job_cpu_fraction[:, machine].tolist()

    def _find_sample_interval_index(self, now_ps: int) -> int:
        return min(max(0, bisect_right(self.edges_ps, now_ps) - 1), len(self._idle_fraction) - 1)

    def get_granted_dockerd_cpu_fraction(self, now_ps: int, demand_cores: float) -> float:
        """Return the fraction of its CPU demand that dockerd gets while requests are served.

        dockerd asks for `demand_cores` cores and normally gets only CPU time that requests leave
        idle. On a saturated machine it gets a fair share based on the number of runnable threads.
        """
        interval = self._find_sample_interval_index(now_ps)
        idle = self._idle_fraction[interval]
        if idle < MAX_IDLE_FRACTION_OF_SATURATED_CPU:
            fair_share = demand_cores / (demand_cores + self._runnable_threads[interval])
            idle = max(MIN_GRANTED_CPU_FRACTION, idle, fair_share)
        return min(1.0, idle * self.cores / demand_cores)

    def get_granted_job_cpu_fraction(self, now_ps: int, demand_cores: float) -> float:
        """Return the fraction of their CPU demand that CPU-bound container threads get."""
        fraction = self._job_fraction[self._find_sample_interval_index(now_ps)]
        if np.isnan(fraction):
            return self.get_granted_dockerd_cpu_fraction(now_ps, demand_cores)
        return max(MIN_GRANTED_CPU_FRACTION, fraction)

    def get_time_to_next_interval_ps(self, now_ps: int) -> float:
        """Return the time until the next CPU measurement interval; infinite after the last one."""
        edge = bisect_right(self.edges_ps, now_ps)
        return float(self.edges_ps[edge] - now_ps) if edge < len(self.edges_ps) else float("inf")


class CpuUsageRecorder:
    """Samples the CPU usage of a running data plane once per second."""

    def __init__(self, model: Model, start_ps: int) -> None:
        machines = {node.machine: node.physical_machine_core_count for node in model.nodes.values()}
        self.cores = np.array(list(machines.values()))
        self.edges_ps = [start_ps]
        # By machine: total CPU time, that of busy threads, that of dockerd, and runnable threads.
        self.samples = [np.zeros((len(machines), 4), np.int64)]

    def advance_and_sample(
        self, plane: DataPlane, until_ps: int, run_until: Callable[[DataPlane, int], None]
    ) -> None:
        """Advance the data plane to `until_ps`, and sample its CPU usage along the way.

        A sample is taken at every full second and at the end. `run_until` is the function that
        advances the data plane to a given time.
        """
        while not plane.stopped and plane.now_ps < until_ps:
            run_until(plane, min((plane.now_ps // PS_PER_S + 1) * PS_PER_S, until_ps))
            self.edges_ps.append(plane.now_ps)
            self.samples.append(plane.sample_cpu_usage())

    def would_shift_task_timing(
        self, machines: Sequence[tuple[DockerdCpu, CpuBoundThreadScheduler]]
    ) -> bool:
        """Return whether the CPU usage of requests would noticeably change the timing of tasks.

        This is the case if starting a container or finishing a job would take a different time than
        the control plane simulated. `machines` holds the CPU models of each machine.
        """
        if not machines:
            return False
        usage = self.build_trace(machines)
        limits = load_swarm_constants()
        job_cpu_ps = self._get_cumulative_busy_thread_cpu_ps()
        return any(
            any(
                abs(delay_ps)
                > max(limits.start_tolerance_ps, limits.start_tolerance_fraction * busy_ps)
                for busy_ps, delay_ps in dockerd.estimate_contention_delays(
                    SpareCpuCapacityTimeline(usage, machine, jobs.total_cores)
                )
            )
            or any(
                abs(delay_ps)
                > max(limits.job_tolerance_ps, limits.job_tolerance_fraction * busy_ps)
                for busy_ps, delay_ps in jobs.estimate_completion_delays(
                    self.edges_ps, job_cpu_ps[machine]
                )
            )
            for machine, (dockerd, jobs) in enumerate(machines)
        )

    def _get_cumulative_busy_thread_cpu_ps(self) -> Float64Array:
        """Return the cumulative CPU time of CPU-bound container threads, by machine and sample."""
        return np.array([sample[:, 1] for sample in self.samples], np.float64).T

    def build_trace(
        self, machines: Sequence[tuple[DockerdCpu, CpuBoundThreadScheduler]]
    ) -> CpuUsageTrace:
        """Convert the recorded CPU samples to a trace of CPU usage by interval and machine.

        `machines` holds the CPU models of each machine, which tell how much CPU time the CPU-bound
        container threads asked for.
        """
        samples, edges_ps = np.array(self.samples), np.array(self.edges_ps)
        capacity_ps = np.diff(edges_ps)[:, None].astype(np.float64) * self.cores
        used = np.diff(samples[..., 0] - samples[..., 1] - samples[..., 2], axis=0) / capacity_ps
        first = min(int(np.searchsorted(edges_ps, 0)), len(used) - 1)
        used[:first] = used[first]  # The data plane does not count CPU time during the warm-up.
        job_fraction = np.full(used.shape, np.nan)
        job_cpu_ps = self._get_cumulative_busy_thread_cpu_ps()
        for machine, (_, jobs) in enumerate(machines):
            has_jobs = any(cores for _, cores, _ in jobs.demand_history)
            if (
                has_jobs
                and (
                    demand_ps := np.diff(jobs.compute_cumulative_cpu_demand_ps(self.edges_ps))
                ).any()
            ):
                job_fraction[:, machine] = _compute_granted_cpu_fractions(
                    demand_ps, np.diff(job_cpu_ps[machine])
                )
        runnable = samples[1:, :, 3].astype(np.float64)
        return CpuUsageTrace(self.edges_ps, 1 - np.clip(used, 0, 1), runnable, job_fraction)


def _compute_granted_cpu_fractions(
    demand_ps: Float64Array, received_ps: Float64Array
) -> Float64Array:
    """Return the ratio of received to demanded CPU time in each interval.

    An interval without demand gets the ratio of nearby intervals that had demand.
    """
    active = np.flatnonzero(demand_ps > 0)
    fractions = np.empty(len(demand_ps))
    for k, end in enumerate(np.searchsorted(active, np.arange(len(demand_ps)), "right").tolist()):
        nearby = active[
            max(0, end - SAMPLE_COUNT_TO_EXTRAPOLATE_JOB_SPEED) : max(
                end, SAMPLE_COUNT_TO_EXTRAPOLATE_JOB_SPEED
            )
        ]
        basis = [k] if demand_ps[k] > 0 else nearby
        fractions[k] = min(1.0, received_ps[basis].sum() / demand_ps[basis].sum())
    return fractions
