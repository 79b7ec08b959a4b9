"""Turns of threads on one core against what EEVDF is proven to do, and the kernel's rules of who goes first."""

from __future__ import annotations

import random
from collections.abc import Callable
from typing import Any

import pytest

from netsim.analysis.loading import loads
from netsim.core.jit.interpreted import Interpreter
from netsim.network.build import build_model
from netsim.simulation.dataplane.engine import DataPlane
from netsim.simulation.dataplane.handlers import cpu as cores
from netsim.simulation.dataplane.handlers import eevdf as fair
from netsim.simulation.dataplane.handlers import primitives as memory
from netsim.simulation.dataplane.handlers.opcodes import Opcode
from netsim.simulation.dataplane.keys import hash_name
from netsim.simulation.dataplane.setup.topology import Topology

MS = 10**9
TEXT = "netsim: 1\nduration: 10s\nwarmup: 0s\nnodes: {n: {role: manager, cores: 1}}\n"


class OneCore:
    """The core of a node, as plain Python, with threads by name, and the order in which their works end: (name, when in ms)."""

    def __init__(self) -> None:
        scenario = loads(TEXT)
        plain = Interpreter({memory.push_retained_operation: self.put})
        self.plane = DataPlane(Topology(scenario, build_model(scenario), 1, 0), interpreter=plain)
        self.cores, self.fair = plain(cores), plain(fair)
        self.threads: dict[str, int] = {}
        self.works: list[tuple[float, str, list[float]]] = []
        self.waiting: list[int] = []
        self.ended: list[tuple[str, float]] = []

    def put(self, written: Callable[..., None]) -> Callable[..., None]:
        """What follows when a thread has done a work."""

        def put(run: Any, kind: int, a: int, b: int, c: int) -> None:
            if kind == Opcode.DOCKERD_WORK_DONE:
                self.go_on(b)
            else:
                written(run, kind, a, b, c)

        return put

    def go_on(self, number: int) -> None:
        _, name, pieces = self.works[number]
        if pieces:
            thread = self.threads[name]
            self.cores.start_cpu_work(
                self.plane.memory.run,
                thread,
                round(pieces.pop(0) * MS),
                Opcode.DOCKERD_WORK_DONE,
                thread,
                number,
            )
        else:
            self.ended.append((name, self.plane.now_ps / MS))

    def work(self, name: str, at_ms: float, *pieces_ms: float) -> None:
        """So much work one after the other, from then on."""
        if name not in self.threads:
            self.threads[name] = self.cores.create_thread(
                self.plane.memory.run, hash_name(name), 0, -1, -1
            )
        self.waiting.append(len(self.works))
        self.works.append((at_ms, name, list(pieces_ms)))

    def run(self, until_ms: float) -> list[tuple[str, float]]:
        for number in sorted(self.waiting, key=lambda number: self.works[number][0]):
            self.plane.advance(round(self.works[number][0] * MS) + 1)
            self.go_on(number)
        self.waiting = []
        self.plane.advance(round(until_ms * MS))
        return [(name, pytest.approx(at, abs=1e-6)) for name, at in self.ended]  # type: ignore[misc]

    def left_ms(self, name: str) -> float:
        """What a thread has still to do."""
        memory, number = self.plane.memory, self.threads[name]
        core, left = memory.run.cores[0], memory.run.threads[number].remaining_ps
        return (left - (core.running_thread_id == number) * self.fair.compute_turn_elapsed_ps(memory.run, core)) / MS


def test_works_shorter_than_a_slice_are_served_in_their_order() -> None:
    core = OneCore()
    for k, name in enumerate("abc"):
        core.work(name, 0.1 * k, 2.0)
    assert core.run(100) == [("a", 2.0), ("b", 4.0), ("c", 6.0)]


def test_two_long_works_take_turns_of_a_slice() -> None:
    core = OneCore()
    core.work("a", 0, 7.0)
    core.work("b", 0.5, 4.0)
    # a 3, b 3, a 3, b 1, a 1
    assert core.run(100) == [("b", 10.0), ("a", 11.0)]


def test_pieces_of_one_work_are_one_turn() -> None:
    core = OneCore()
    core.work("a", 0, 1.0, 0.5, 0.5)
    core.work("b", 0.2, 1.0)
    assert core.run(100) == [("a", 2.0), ("b", 3.0)]


def test_a_turn_is_over_when_its_slice_is_whatever_the_pieces() -> None:
    core = OneCore()
    core.work("a", 0, *[0.5] * 10)
    core.work("b", 0.2, 1.0)
    assert core.run(100) == [("b", 4.0), ("a", 6.0)]


def test_who_lacks_something_goes_first_and_who_had_too_much_does_not() -> None:
    """b waits for 3 ms and works for 0.5: it still lacks something when it wakes, and takes the core at once."""
    core = OneCore()
    core.work("a", 0, 1000.0)
    core.work("b", 0.1, 0.5)
    core.work("b", 10, 0.5)
    first, second = core.run(12)
    assert first == ("b", 3.5)
    assert second == ("b", 10.5)


def test_who_lacks_nothing_waits_until_the_slice_is_over() -> None:
    """The running thread's third slice is over at 9 ms."""
    core = OneCore()
    core.work("a", 0, 1000.0)
    core.work("b", 7, 0.5)
    assert core.run(12) == [("b", 9.5)]


@pytest.mark.parametrize("seed", range(10))
def test_no_thread_that_always_computes_gets_less_than_another_by_more_than_two_slices(
    seed: int,
) -> None:
    """Theorem 1 of Stoica and Abdel-Wahab: none lacks more than a slice, nor has more than a slice too much, so two are two apart at the most; and the core
    is never idle. Others come and go meanwhile at random."""
    rng, core = random.Random(seed), OneCore()
    for k in range(4):
        core.work(f"p{k}", 0, 10_000.0)
    at = 1.0
    for number in range(180):
        at += rng.expovariate(1 / 13)
        core.work(f"s{number}", at, rng.uniform(0.1, 8))
    core.run(3000)
    had = [10_000 - core.left_ms(f"p{k}") for k in range(4)]
    assert max(had) - min(had) <= 2 * 3.0 + 1e-6
    assert core.plane.sample_cpu_usage()[0, 0] == pytest.approx(3000 * MS, rel=1e-6)


def test_receive_work_goes_first_and_the_thread_ends_later_by_it() -> None:
    core = OneCore()
    core.work("a", 0, 2.0)
    core.run(0.4)
    assert core.cores.add_softirq_work(core.plane.memory.run, 0, 0, MS // 2) == core.plane.now_ps
    assert core.run(10) == [("a", 2.5)]


def test_a_core_with_too_much_to_do_is_never_idle() -> None:
    """Busy time counts as it passes: of a hundred threads that share a core, none may end within the period."""
    core = OneCore()
    for k in range(100):
        core.work(f"t{k}", 0, 100.0)
    assert core.run(1000) == []
    assert core.plane.sample_cpu_usage()[0, 0] == pytest.approx(1000 * MS, abs=10)
