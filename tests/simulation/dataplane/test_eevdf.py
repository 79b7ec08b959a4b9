"""Tests thread scheduling on one core against EEVDF's fairness bound and the kernel's rules."""

from __future__ import annotations

import math
import random
from collections.abc import Callable
from typing import Any

import pytest

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.jit.interpreted import Interpreter
from netsim.network.build import build_model
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.handlers.cpu import eevdf, softirq, threads
from netsim.simulation.dataplane.handlers.engine import primitives
from netsim.simulation.dataplane.handlers.engine.registry import Event
from netsim.simulation.dataplane.randomness.keys import hash_name
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import Operation

MS_PS = 10**9
SCENARIO = "netsim: 1\nduration: 10s\nwarmup: 0s\nnodes: {n: {role: manager, cores: 1}}\n"


class SingleCoreHarness:
    """Runs jobs on named threads of one interpreted core, and records when each job finishes."""

    def __init__(self) -> None:
        scenario = loads(SCENARIO)
        interpreter = Interpreter(
            {primitives.push_operation_without_retaining: self.intercept_work_done}
        )
        self.plane = DataPlane(
            Topology(scenario, build_model(scenario), 1, 0), interpreter=interpreter
        )
        self.cpu = interpreter(threads)
        self.eevdf = interpreter(eevdf)
        self.threads: dict[str, int] = {}
        self.jobs: list[tuple[float, str, list[float]]] = []
        self.unstarted_jobs: list[int] = []
        self.finish_times_ms: list[tuple[str, float]] = []

    def intercept_work_done(self, original: Callable[..., None]) -> Callable[..., None]:
        """Wrap `push_retained_operation` so that finished work continues its job."""

        def push_operation(run: Any, operation: Operation) -> None:
            if operation[0] == Event.finish_dockerd_work.opcode:
                self.continue_job(operation[2])
            else:
                original(run, operation)

        return push_operation

    def continue_job(self, job_index: int) -> None:
        """Start the job's next piece of work, or record that the job has finished."""
        _, name, pieces_ms = self.jobs[job_index]
        if pieces_ms:
            thread = self.threads[name]
            self.cpu.start_cpu_work(
                self.plane.memory.run,
                thread,
                round(pieces_ms.pop(0) * MS_PS),
                (Event.finish_dockerd_work.opcode, thread, job_index, 0),
            )
        else:
            self.finish_times_ms.append((name, self.plane.now_ps / MS_PS))

    def add_job(self, name: str, at_ms: float, *pieces_ms: float) -> None:
        """Schedule consecutive pieces of CPU work on a thread, starting at `at_ms`."""
        if name not in self.threads:
            self.threads[name] = self.cpu.create_thread(
                self.plane.memory.run, hash_name(name), 0, -1, -1
            )
        self.unstarted_jobs.append(len(self.jobs))
        self.jobs.append((at_ms, name, list(pieces_ms)))

    def run_until(self, until_ms: float) -> list[tuple[str, float]]:
        """Advance the clock and return the thread name and end time (ms) of each finished job."""
        for job_index in sorted(self.unstarted_jobs, key=lambda job_index: self.jobs[job_index][0]):
            self.plane.advance(round(self.jobs[job_index][0] * MS_PS) + 1)
            self.continue_job(job_index)
        self.unstarted_jobs = []
        self.plane.advance(round(until_ms * MS_PS))
        return [(name, pytest.approx(at_ms, abs=1e-6)) for name, at_ms in self.finish_times_ms]  # type: ignore[misc]

    def get_remaining_ms(self, name: str) -> float:
        """Return the CPU time that the thread's current piece of work still needs."""
        memory = self.plane.memory
        thread_id = self.threads[name]
        core = memory.run.cores[0]
        remaining_ps = memory.run.threads[thread_id].remaining_ps
        return (
            remaining_ps
            - (core.running_thread_id == thread_id)
            * self.eevdf.compute_cpu_time_since_dispatch_ps(memory.run, core)
        ) / MS_PS


def test_jobs_shorter_than_a_slice_run_in_arrival_order() -> None:
    core = SingleCoreHarness()
    for k, name in enumerate("abc"):
        core.add_job(name, 0.1 * k, 2.0)
    assert core.run_until(100) == [("a", 2.0), ("b", 4.0), ("c", 6.0)]


def test_long_jobs_alternate_after_each_slice() -> None:
    core = SingleCoreHarness()
    core.add_job("a", 0, 7.0)
    core.add_job("b", 0.5, 4.0)
    # The turns in ms are a 3, b 3, a 3, b 1 and a 1.
    assert core.run_until(100) == [("b", 10.0), ("a", 11.0)]


def test_consecutive_pieces_of_work_share_one_turn() -> None:
    core = SingleCoreHarness()
    core.add_job("a", 0, 1.0, 0.5, 0.5)
    core.add_job("b", 0.2, 1.0)
    assert core.run_until(100) == [("a", 2.0), ("b", 3.0)]


def test_turn_ends_with_its_slice_regardless_of_pieces() -> None:
    core = SingleCoreHarness()
    core.add_job("a", 0, *[0.5] * 10)
    core.add_job("b", 0.2, 1.0)
    assert core.run_until(100) == [("b", 4.0), ("a", 6.0)]


def test_waking_thread_with_positive_lag_preempts() -> None:
    """Thread b waits 3 ms and runs 0.5 ms, so it still has positive lag when it wakes again."""
    core = SingleCoreHarness()
    core.add_job("a", 0, 1000.0)
    core.add_job("b", 0.1, 0.5)
    core.add_job("b", 10, 0.5)
    first, second = core.run_until(12)
    assert first == ("b", 3.5)
    assert second == ("b", 10.5)


def test_waking_thread_without_lag_waits_for_end_of_slice() -> None:
    """The running thread's third slice ends at 9 ms."""
    core = SingleCoreHarness()
    core.add_job("a", 0, 1000.0)
    core.add_job("b", 7, 0.5)
    assert core.run_until(12) == [("b", 9.5)]


@pytest.mark.full
@pytest.mark.parametrize("seed", range(10))
def test_cpu_bound_threads_stay_within_two_slices_of_each_other(
    seed: int,
) -> None:
    """Theorem 1 of Stoica and Abdel-Wahab bounds each thread's lag by one slice in both directions.

    Short jobs arrive at random meanwhile, and the core must never be idle.
    """
    rng = random.Random(seed)
    core = SingleCoreHarness()
    for k in range(4):
        core.add_job(f"p{k}", 0, 10_000.0)
    at_ms = 1.0
    for job_index in range(180):
        at_ms += rng.expovariate(1 / 13)
        core.add_job(f"s{job_index}", at_ms, rng.uniform(0.1, 8))
    core.run_until(3000)
    received_ms = [10_000 - core.get_remaining_ms(f"p{k}") for k in range(4)]
    assert max(received_ms) - min(received_ms) <= 2 * 3.0 + 1e-6
    assert core.plane.sample_cpu_usage()[0, 0] == pytest.approx(3000 * MS_PS, rel=1e-6)


def test_softirq_work_runs_first_and_delays_thread() -> None:
    core = SingleCoreHarness()
    core.add_job("a", 0, 2.0)
    core.run_until(0.4)
    assert softirq.add_softirq_work(core.plane.memory.run, 0, 0, MS_PS // 2) == core.plane.now_ps
    assert core.run_until(10) == [("a", 2.5)]


def test_overloaded_core_is_busy_before_any_job_finishes() -> None:
    """Busy time accrues continuously, even if none of the 100 threads finishes in the period."""
    core = SingleCoreHarness()
    for k in range(100):
        core.add_job(f"t{k}", 0, 100.0)
    assert core.run_until(1000) == []
    assert core.plane.sample_cpu_usage()[0, 0] == pytest.approx(1000 * MS_PS, abs=10)


EIGHT_CORES_YAML = """
netsim: 1
duration: 1000s
nodes: {box: {role: manager, cores: 8}}
outside: {rtt: 100us}
services:
  web: {ports: ["80:80"], work: {cpu: {exponential: {mean: 100ms}}}}
load:
  users: {from: outside, to: "web:80", rate: 64/s}
"""


@pytest.mark.full
def test_no_core_idles_while_a_thread_waits() -> None:
    """Every work-conserving scheduler has the mean latency of M/M/8, which is 129 ms.

    The standard error is 1%, and the network adds 1%. Without migrations, the mean is 15% higher.
    """
    queued = 6.4**8 / math.factorial(8) / (1 - 0.8)
    erlang_c = queued / (queued + sum(6.4**k / math.factorial(k) for k in range(8)))
    users = netsim.run(loads(EIGHT_CORES_YAML), effort="verdict").to_dict()["workloads"]["users"]
    assert users["latency_s"]["mean"]["value"] == pytest.approx(
        0.1 + erlang_c / (80 - 64), rel=0.04
    )
