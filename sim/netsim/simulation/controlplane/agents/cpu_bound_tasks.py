"""Shares a machine's cores among containers with CPU-bound threads.

Such threads come from `work.background_threads` and `image.startup_cpu`.
Each container is a cgroup with the same weight (Docker's cpu-shares of 1024), and so is each
virtual machine on a hypervisor. The kernel divides CPU time between groups first and between
threads second (Documentation/scheduler/sched-design-CFS.rst, group scheduling). A container never
gets more than its threads, its CPU limit or its node's cores allow. Where requests compete for
the cores, `netsim.simulation.controlplane.feedback.cpu_feedback` reduces all shares.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from contextlib import suppress

import simpy

from netsim.core.grouping import group_by_key
from netsim.scenario.schema.services import ContainerSpec, ServiceSpec
from netsim.simulation.controlplane.agents.dockerd_cpu import MachineCpu
from netsim.simulation.controlplane.agents.fair_share import FairShareJob, compute_fair_share
from netsim.simulation.controlplane.feedback.cpu_feedback import (
    CPU_SAMPLE_INTERVAL_PS,
    MIN_GRANTED_CPU_FRACTION,
)
from netsim.simulation.environment import PicosecondEnvironment, SimpyProcessGenerator


class CpuBoundThreadScheduler(MachineCpu):
    """Shares a machine's CPU cores among the containers that run CPU-bound threads.

    Attributes:
        node_cores: The number of cores of each node on the machine, by node index.
    """

    def __init__(
        self, env: PicosecondEnvironment, cores: float, node_cores: dict[int, int]
    ) -> None:
        super().__init__(env, cores)
        self.node_cores = node_cores
        # The CPU time that the threads have asked for and been credited with since the last sample.
        self._demanded_ps = self._credited_ps = 0.0
        self._measured_fraction: float | None = None

    def start_threads(
        self,
        node: int,
        spec: ServiceSpec | ContainerSpec,
        cpu_time_ps: int | None = None,
        on_done: Callable[[], None] | None = None,
    ) -> simpy.Process | None:
        """Start the CPU-bound background threads of a container.

        Args:
            node: The index of the container's node.
            spec: The container's spec, which gives its number of threads and its CPU limit.
            cpu_time_ps: The CPU time that each thread needs; None if the threads never finish.
            on_done: Called when the threads have finished.

        Returns:
            The process to pass to `stop_threads`, or None if the container has no busy threads.
        """
        threads = spec.work.background_threads
        if not threads:
            return None
        work_ps = math.inf if cpu_time_ps is None else float(cpu_time_ps * threads)
        max_cores = min(threads, self.node_cores[node], spec.resources.limits.cpus or math.inf)
        job = FairShareJob(node, work_ps, float(max_cores))
        return self.env.process(self._run_threads(job, on_done))

    def stop_threads(self, process: simpy.Process | None) -> None:
        """Stop the CPU-bound threads of a container.

        `process` is the value that `start_threads` returned. Nothing happens if it is None or has
        already finished.
        """
        if process is not None and process.is_alive and process is not self.env.active_process:
            process.interrupt()

    def _run_threads(
        self, job: FairShareJob, on_done: Callable[[], None] | None
    ) -> SimpyProcessGenerator:
        with suppress(simpy.Interrupt):
            yield from self.run_job(job)
            if on_done is not None:
                on_done()

    @property
    def have_threads_run_recently(self) -> bool:
        """Whether CPU-bound threads ran in the current or the previous CPU sampling interval."""
        return bool(self._demanded_ps) or self._measured_fraction is not None

    def on_cpu_usage_sample(self) -> None:
        """Correct the progress of CPU-bound threads after a new measurement of CPU usage.

        The data plane measures how much CPU time the threads really got while competing with
        requests. Until the next measurement, they are expected to get the same fraction of what
        they ask for.
        """
        self._update_remaining_work()
        received_ps = self.get_load().cpu_bound_threads_cpu_time_ps
        self._measured_fraction = None
        if received_ps is not None and self._credited_ps:
            received = min(self._demanded_ps, received_ps)
            for job in self.jobs.values():
                job.remaining_work += job.recent_work * (1 - received / self._credited_ps)
            # A few time slices at the end of an interval say little about the next one.
            if self._demanded_ps >= self.demand_cores * CPU_SAMPLE_INTERVAL_PS / 2:
                self._measured_fraction = received / self._demanded_ps
        self._demanded_ps = self._credited_ps = 0.0
        for job in self.jobs.values():
            job.recent_work = 0.0
        self._allocate_rates_and_set_timer()

    def get_granted_cpu_fraction(self) -> float:
        """Return the fraction of their CPU demand that threads get when competing with requests."""
        if self._measured_fraction is None:
            return super().get_granted_cpu_fraction()
        return max(MIN_GRANTED_CPU_FRACTION, self._measured_fraction)

    def _update_remaining_work(self) -> None:
        if self.jobs:
            demanded_ps = (self.env.now_ps - self._updated_at_ps) * self.demand_cores
            self._demanded_ps += demanded_ps
            self._credited_ps += demanded_ps * self.granted_fraction
        super()._update_remaining_work()

    def allocate_rates(self) -> None:
        """Set how many CPU cores each container with CPU-bound threads gets.

        The machine's cores are divided max-min fairly between its nodes, and each node's share
        between its containers. The shares are then reduced by contention with requests.
        """
        jobs_by_node = group_by_key((job.node, job) for job in self.jobs.values())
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
        self.slow_jobs_for_cpu_contention(min(self.total_cores, sum(demands.values())))
