"""Measures how much CPU the load leaves for starting and stopping containers and for jobs.

The data plane is sampled once per second. The CPU that requests left idle in the latest second is
available for the short work of dockerd. The progress of jobs follows from the CPU time that their
threads actually got, which is less than the idle CPU because each thread stays on one core.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from netsim.core.time_units import PS_PER_S
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.environment import PicosecondEnvironment, SimpyProcessGenerator

CPU_SAMPLE_INTERVAL_PS = PS_PER_S
#: A very long run takes only about this many samples while all machines are nearly idle.
MIN_CPU_SAMPLES_PER_SIMULATION = 1000
#: A machine that uses fewer cores than this counts as nearly idle.
NEARLY_IDLE_CORES = 0.1
#: Below this idle fraction, requests queue for the CPU, so it is shared by number of threads.
MAX_IDLE_FRACTION_OF_SATURATED_CPU = 0.05
#: The smallest fraction of its CPU demand that any work gets, so that all work ends.
MIN_GRANTED_CPU_FRACTION = 1e-3


class CpuLoad(NamedTuple):
    """The CPU usage of requests on one machine in one sampling interval; by default, zero.

    Attributes:
        busy_cores: The mean number of cores that requests used.
        runnable_threads: The number of request threads that wanted a core at the end.
        cpu_bound_threads_cpu_time_ps: The CPU time that CPU-bound container threads got; None if it
            was not counted.
    """

    busy_cores: float = 0.0
    runnable_threads: int = 0
    cpu_bound_threads_cpu_time_ps: int | None = None

    def get_granted_cpu_fraction(self, demand_cores: float, total_cores: float) -> float:
        """Return the fraction of its CPU demand that background work gets while requests run.

        The work, such as dockerd's, wants `demand_cores` of the machine's `total_cores`. It
        normally gets only the cores that requests leave idle. On a saturated machine it gets a fair
        share based on the number of runnable threads.
        """
        idle = 1 - min(1.0, self.busy_cores / total_cores)
        if idle < MAX_IDLE_FRACTION_OF_SATURATED_CPU:
            fair_share = demand_cores / (demand_cores + self.runnable_threads)
            idle = max(MIN_GRANTED_CPU_FRACTION, idle, fair_share)
        return min(1.0, idle * total_cores / demand_cores) if self.busy_cores > 0 else 1.0


class CpuMonitor:
    """A process that samples the CPU usage of the data plane once per second.

    Attributes:
        on_sample: Called when `get_load` has new values.
    """

    def __init__(self, env: PicosecondEnvironment, plane: DataPlane) -> None:
        self.env, self.plane = env, plane
        self.on_sample: Callable[[], None] = lambda: None
        self._previous = self._latest = plane.sample_cpu_usage()
        self._is_measured, self._interval_ps = False, CPU_SAMPLE_INTERVAL_PS
        env.process(self._run())

    def get_load(self, machine: int) -> CpuLoad:
        """Return how much CPU requests used in the latest sampling interval on one machine.

        `machine` is the index of the physical machine.
        """
        runnable = int(self._latest[machine, 3])
        if not self._is_measured:
            # Cores count their time only in the measured period. A runnable thread uses one core.
            return CpuLoad(runnable, runnable)
        total_ps, job_ps, dockerd_ps, _ = (self._latest[machine] - self._previous[machine]).tolist()
        return CpuLoad((total_ps - job_ps - dockerd_ps) / self._interval_ps, runnable, job_ps)

    def _run(self) -> SimpyProcessGenerator:
        env = self.env
        duration_ps = self.plane.topology.scenario.duration
        gap_ps = CPU_SAMPLE_INTERVAL_PS
        max_gap_ps = max(1, duration_ps // MIN_CPU_SAMPLES_PER_SIMULATION // gap_ps) * gap_ps
        while True:
            start_ps = env.now_ps
            yield env.next_sample(gap_ps)
            self._previous, self._latest = self._latest, self.plane.sample_cpu_usage()
            self._is_measured = 0 < env.now_ps <= duration_ps
            self._interval_ps = env.now_ps - start_ps
            self.on_sample()
            if max_gap_ps > CPU_SAMPLE_INTERVAL_PS:
                busy_ps = (self._latest[:, 0] - self._previous[:, 0]).max()
                is_idle = env.now_ps and busy_ps < NEARLY_IDLE_CORES * self._interval_ps
                gap_ps = min(2 * gap_ps, max_gap_ps) if is_idle else CPU_SAMPLE_INTERVAL_PS
