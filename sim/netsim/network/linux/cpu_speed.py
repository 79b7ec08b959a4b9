"""The effect of CPU generations, hardware threads (SMT) and sockets on CPU time.

Linux fills idle cores before it puts a second thread on one (select_idle_core). With b of 2n
hardware threads busy, b - n cores therefore run two threads at reduced speed.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cache

from netsim.core.data_files import extract_data_table_values, load_data_table
from netsim.network.linux.host_profile import HostProfile, StageCost

MILLION = 10**6
#: The period of a CPU limit (Documentation/scheduler/sched-bwc.rst).
CPU_QUOTA_PERIOD_PS = 100 * 10**9
#: The amount of quota that a core takes at a time (sched_cfs_bandwidth_slice_us).
CPU_QUOTA_SLICE_PS = 5 * 10**9
#: Stages that copy data between the application and the kernel.
DATA_COPY_STAGES = ("tcp.send", "tcp.recv", "udp.send", "udp.recv")
#: Stages that use no CPU: they wait for an interrupt or for a core to wake up.
STAGES_WITHOUT_CPU_TIME = ("irq.moderation", "core.wake")


def compute_smt_slowdown_ppm(busy: int, threads: int, speed: int) -> int:
    """Return how much hyperthreading (SMT) slows the average busy thread, in parts per million.

    Args:
        busy: The number of busy hardware threads.
        threads: The total number of hardware threads, two per core.
        speed: The speed of a thread whose sibling is busy, in parts per million.
    """
    cores = threads // 2
    if busy <= cores:
        return 0
    return MILLION - ((threads - busy) * MILLION + 2 * (busy - cores) * speed) // busy


def compute_smt_throughput(utilization: float, threads: int, speed: float) -> float:
    """Return the CPU seconds of work per second that hardware threads deliver.

    The number of busy threads is modeled as a birth-death process like M/M/c, with the service rate
    that each number of threads has together (Kleinrock, Queueing Systems I, 3.5).

    Args:
        utilization: The average fraction of the threads that are busy.
        threads: The number of hardware threads.
        speed: The relative speed of a thread whose sibling is busy. 1 means dedicated cores.
    """
    if speed == 1 or utilization <= 0:
        return max(utilization, 0.0) * threads
    low = 0.0
    high = threads * speed
    for _ in range(50 if utilization < 1 else 0):
        load = (low + high) / 2
        low, high = (
            (load, high)
            if _compute_busy_thread_fraction(load, threads, speed) < utilization
            else (low, load)
        )
    return high


def _compute_busy_thread_fraction(load: float, threads: int, speed: float) -> float:
    """Return the average fraction of hardware threads that are busy at a given load.

    `load` is in CPU seconds of work per second. `speed` is the relative speed of a thread while the
    other thread of its core is busy.
    """
    weight, total, busy = 1.0, 1.0, 0.0
    for count in range(1, threads + 1):
        rate = (
            count
            - compute_smt_slowdown_ppm(count, threads, round(speed * MILLION)) * count / MILLION
        )
        weight *= load / rate
        # Includes the states with a queue.
        probability = weight if count < threads else weight / (1 - load / rate)
        total = total + probability
        busy = busy + probability * count
    return busy / total / threads


@cache
def load_cpu_generation_speeds() -> dict[str, float]:
    """Return each CPU generation's speed, relative to the CPU of the built-in host profiles."""
    return extract_data_table_values(load_data_table("generations.yaml"))


def scale_to_cpu_generation(profile: HostProfile, generation: str) -> HostProfile:
    """Return a host profile with its CPU times scaled to another CPU generation."""
    speed = load_cpu_generation_speeds()[generation]
    if speed == 1:
        return profile
    stages = {
        name: cost if name in STAGES_WITHOUT_CPU_TIME else scale_cost_to_speed(cost, speed)
        for name, cost in profile.stages.items()
    }
    return replace(profile, stages=stages, speed=speed)


def scale_cost_to_speed(cost: StageCost, speed: float) -> StageCost:
    """Return the cost of a stage on a CPU that is faster by the factor `speed`."""
    return replace(
        cost,
        fixed_ps=round(cost.fixed_ps / speed),
        per_packet_ps=round(cost.per_packet_ps / speed),
        per_byte_fs=round(cost.per_byte_fs / speed),
        conntrack_collision_cost_ps=round(cost.conntrack_collision_cost_ps / speed),
        cold_start_ps=round(cost.cold_start_ps / speed),
        message_ps=round(cost.message_ps / speed),
        split_write_ps=round(cost.split_write_ps / speed),
    )


@cache
def load_cross_socket_copy_factor() -> float:
    """Return how many times slower a data copy is on a CPU socket that does not have the NIC."""
    return float(load_data_table("processors.yaml")["remote_copy"]["value"])


def scale_to_cpu_socket_count(profile: HostProfile, sockets: int) -> HostProfile:
    """Return a host profile whose data copy costs are adjusted for the number of CPU sockets.

    Copies are slower on sockets that the NIC is not attached to, so the average cost rises.
    """
    if sockets == 1:
        return profile
    factor = 1 + (load_cross_socket_copy_factor() - 1) * (sockets - 1) / sockets
    copies = {
        name: replace(
            profile.stages[name], per_byte_fs=round(profile.stages[name].per_byte_fs * factor)
        )
        for name in DATA_COPY_STAGES
    }
    return replace(profile, stages={**profile.stages, **copies})
