"""Shares a machine's cores among containers with CPU-bound threads (`work.background_threads`).

Each container is a cgroup with the same weight (Docker's cpu-shares of 1024), and so is each
virtual machine on a hypervisor. The kernel divides CPU time between groups first and between
threads second (Documentation/scheduler/sched-design-CFS.rst, group scheduling). A container never
gets more than its threads, its CPU limit or its node's cores allow. Where requests compete for
the cores, `netsim.simulation.controlplane.cpu_feedback` reduces all shares.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterator

import numpy as np
import simpy

from netsim.core.arrays import Float64Array
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.simulation.controlplane.agents.dockerd_cpu import MachineCpu
from netsim.simulation.controlplane.agents.fair_share import FairShareJob, compute_fair_share
from netsim.simulation.controlplane.cpu_feedback import MIN_GRANTED_CPU_FRACTION
from netsim.simulation.dataplane.commands import NEVER_PS
from netsim.simulation.environment import PicosecondEnvironment, SimpyProcessGenerator


class CpuBoundThreadScheduler(MachineCpu):
    """Shares a machine's CPU cores among the containers that run CPU-bound threads.

    Attributes:
        node_cores: The number of cores of each node on the machine, by node index.
        run_periods_ps: The start and end time of each task that computes until it is done.
    """

    def __init__(
        self, env: PicosecondEnvironment, cores: float, node_cores: dict[int, int]
    ) -> None:
        super().__init__(env, cores)
        self.node_cores = node_cores
        self.run_periods_ps: list[list[int]] = []

    def start_threads(
        self,
        node: int,
        spec: ServiceSpec | ContainerSpec,
        cpu_time_ps: int | None = None,
        on_done: Callable[[], None] | None = None,
        delay_ps: int = 0,
    ) -> simpy.Process | None:
        """Start the CPU-bound background threads of a container.

        Args:
            node: The index of the container's node.
            spec: The container's spec, which gives its number of threads and its CPU limit.
            cpu_time_ps: The CPU time that each thread needs; None if the threads never finish.
            on_done: Called when the threads have finished.
            delay_ps: The time until the threads start.

        Returns:
            The process to pass to `stop_threads`, or None if the container has no busy threads.
        """
        threads = spec.work.background_threads
        if not threads:
            return None
        work_ps = math.inf if cpu_time_ps is None else float(cpu_time_ps * threads)
        max_cores = min(threads, self.node_cores[node], spec.resources.limits.cpus or math.inf)
        job = FairShareJob(node, work_ps, float(max_cores))
        return self.env.process(self._run_threads(job, on_done, delay_ps))

    def stop_threads(self, process: simpy.Process | None) -> None:
        """Stop the CPU-bound threads of a container.

        `process` is the value that `start_threads` returned. Nothing happens if it is None or has
        already finished.
        """
        if process is not None and process.is_alive and process is not self.env.active_process:
            process.interrupt()

    def _run_threads(
        self, job: FairShareJob, on_done: Callable[[], None] | None, delay_ps: int
    ) -> SimpyProcessGenerator:
        period_ps = [self.env.now_ps + delay_ps, NEVER_PS]
        if job.remaining_work < math.inf:
            self.run_periods_ps.append(period_ps)
        try:
            if delay_ps:
                yield self.env.timeout_ps(delay_ps)
            yield from self.run_job(job)
        except simpy.Interrupt:
            period_ps[1] = 0  # A killed task has no completion time that could be delayed.
            return
        period_ps[1] = self.env.now_ps
        if on_done is not None:
            on_done()

    def get_time_to_rate_change_ps(self) -> float:
        """Return the time until the CPU capacity available to CPU-bound threads next changes.

        Returns infinity if all threads run forever, because their speed then affects no event.
        """
        has_finite_job = any(job.remaining_work < math.inf for job in self.jobs.values())
        return super().get_time_to_rate_change_ps() if has_finite_job else math.inf

    def compute_cumulative_cpu_demand_ps(
        self, times_ps: list[int], *, granted_only: bool = False
    ) -> Float64Array:
        """Return the total CPU time that CPU-bound threads had asked for by each of `times_ps`.

        With `granted_only`, only the CPU time that the threads were actually given is counted.
        """
        end_ps = max(times_ps[-1], self.env.now_ps)
        edges_ps = np.array([*(at_ps for at_ps, _, _ in self.demand_history), end_ps], np.float64)
        rates = [
            cores * granted if granted_only else cores for _, cores, granted in self.demand_history
        ]
        cumulative_ps = np.append(0.0, np.cumsum(np.diff(edges_ps) * np.array(rates)))
        return np.asarray(np.interp(times_ps, edges_ps, cumulative_ps), np.float64)

    def estimate_completion_delays(
        self, edges_ps: list[int], measured_ps: Float64Array
    ) -> Iterator[tuple[int, float]]:
        """Estimate how much later CPU-bound tasks would finish with the measured CPU time.

        Args:
            edges_ps: The times at which the data plane was sampled.
            measured_ps: The CPU time that all busy threads had received by each of these times.

        Yields:
            After each task, the total run time so far and the total additional time (ps).
        """
        if not self.run_periods_ps:
            return
        granted_ps = self.compute_cumulative_cpu_demand_ps(edges_ps, granted_only=True)
        total_ps = 0
        delay_ps = 0.0
        for start_ps, finish_ps in self.run_periods_ps:
            end_ps = min(finish_ps, edges_ps[-1])
            first, last = bisect_right(edges_ps, start_ps) - 1, bisect_left(edges_ps, end_ps)
            if start_ps < end_ps:
                ratio = (measured_ps[last] - measured_ps[first]) / (
                    granted_ps[last] - granted_ps[first]
                )
                total_ps += end_ps - start_ps
                delay_ps += (end_ps - start_ps) * (
                    1 / max(MIN_GRANTED_CPU_FRACTION, float(ratio)) - 1
                )
                yield total_ps, delay_ps

    def allocate_rates(self) -> None:
        """Divide the cores max-min fairly between nodes, and then between their containers."""
        jobs_by_node: dict[int, list[FairShareJob]] = {}
        for job in self.jobs.values():
            jobs_by_node.setdefault(job.node, []).append(job)
        demands = {
            node: min(self.node_cores[node], sum(job.max_rate for job in jobs))
            for node, jobs in jobs_by_node.items()
        }
        node_share = compute_fair_share(self.cores, [(1.0, demand) for demand in demands.values()])
        for node, jobs in jobs_by_node.items():
            available = min(node_share, demands[node])
            container_share = compute_fair_share(available, [(1.0, job.max_rate) for job in jobs])
            for job in jobs:
                job.rate = min(container_share, job.max_rate)
        total = min(self.total_cores, sum(demands.values()))
        granted = (
            1.0
            if self.spare is None
            else self.spare.get_granted_job_cpu_fraction(self.env.now_ps, total)
        )
        self.slow_jobs_for_cpu_contention(total, granted)
