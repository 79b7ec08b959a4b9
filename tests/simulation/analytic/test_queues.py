"""The formulas against theory's known answers."""

from __future__ import annotations

import heapq
import math
import random
from pathlib import Path

import numpy as np
import pytest

from netsim.scenario.schema.work import Distribution
from netsim.simulation.analytic.durations import cv2, slices_square, spread_of_turns
from netsim.simulation.analytic.queues import (
    erlang_c,
    later_turns,
    periodic,
    shortest_queue,
    sliced,
    wait,
)
from tests.simulation.analytic.cores_played import wait_s

UP_TO_4MS = "{uniform: {low: 0ms, high: 4ms}}"


@pytest.mark.parametrize("busy", [0.1, 0.5, 0.9])
def test_one_server(busy: float) -> None:
    exponential = wait(busy, 1.0, 2.0)
    assert exponential.mean_s == pytest.approx(busy / (1 - busy))
    assert exponential.chance == pytest.approx(busy)
    assert wait(busy, 1.0, 1.0).mean_s == pytest.approx(busy / (1 - busy) / 2)  # M/D/1


def test_erlang_c_is_the_sum_over_states() -> None:
    for servers, load in ((1, 0.3), (2, 1.2), (5, 4.1), (40, 33.0)):
        states = [load**k / math.factorial(k) for k in range(servers)]
        full = load**servers / math.factorial(servers) * servers / (servers - load)
        assert erlang_c(servers, load) == pytest.approx(full / (sum(states) + full))


def test_turns_between_first_come_first_served_and_processor_sharing() -> None:
    """A slice longer than every work is M/G/1; a very short one shares: work x waits x u / (1 - u)."""
    long = sliced(0.6, 1.0, 2.0, 1, 0.0)
    assert long.mean_s == pytest.approx(0.6 * 1.0 / 0.4)
    work = Distribution("exponential", 10**12, 1.0)
    short = sliced(0.6, 1.0, slices_square(work, 1e-4), 1, 0.0)
    assert short.mean_s < 1e-3
    assert later_turns(short, np.array([3e4]), 1e-4)[0] == pytest.approx(3 * 0.6 / 0.4, rel=1e-3)


def shortest_queues(servers: int, busy: float, cv: float, count: int) -> tuple[float, float]:
    """The share that waits and the mean wait where each joins the shortest of several queues for good; works have
    mean 1 and are exponential (``cv`` 1) or constant (0)."""
    rng = random.Random(servers)
    lengths, free = [0] * servers, [0.0] * servers
    leaving: list[tuple[float, int]] = []
    now, waiting, total = 0.0, 0, 0.0
    for _ in range(count):
        now += rng.expovariate(busy * servers)
        while leaving and leaving[0][0] <= now:
            lengths[heapq.heappop(leaving)[1]] -= 1
        own = min(range(servers), key=lengths.__getitem__)
        waiting += lengths[own] > 0
        begins = max(now, free[own])
        total += begins - now
        free[own] = begins + (rng.expovariate(1) if cv else 1.0)
        lengths[own] += 1
        heapq.heappush(leaving, (free[own], own))
    return waiting / count, total / count


@pytest.mark.parametrize("cv", [0.0, 1.0])
@pytest.mark.parametrize(
    ("servers", "busy"), [(1, 0.7), (2, 0.4), (2, 0.75), (4, 0.6), (4, 0.8), (8, 0.8)]
)
def test_cores_are_queues_that_nobody_leaves(servers: int, busy: float, cv: float) -> None:
    """Within 12 % of a simulation of 100,000 works (three seeds of a million are 3 % apart at most); one common queue
    would be up to 40 % less."""
    chance, mean = shortest_queues(servers, busy, cv, 100_000)
    found = shortest_queue(servers, busy)
    assert found.chance == pytest.approx(chance, rel=0.12)
    assert found.mean_s * (1 + cv**2) / 2 == pytest.approx(mean, rel=0.12)


@pytest.mark.parametrize(("cores", "busy"), [(2, 0.6), (4, 0.75), (8, 0.75)])
def test_short_works_among_long_ones(tmp_path: Path, cores: int, busy: float) -> None:
    """On the fast engine's cores every second work is short, as a system call after what a task does: long ones wait within 12 %."""
    rate = busy * cores / 2e-3
    found = wait_s(tmp_path, cores, rate, UP_TO_4MS, quantum_ms=1000, then_ns=1000)
    assert sliced(rate, 2e-3, 16e-6 / 3, cores, 0.0).mean_s == pytest.approx(found, rel=0.12)


@pytest.mark.parametrize(("cores", "busy"), [(1, 0.3), (1, 0.6), (2, 0.7), (4, 0.75)])
def test_a_short_rest_after_a_slice_waits_a_whole_round(
    tmp_path: Path, cores: int, busy: float
) -> None:
    """Works between 0 and 4 ms in slices of 3 ms on the engine's own cores: within 12 %. What is left after a slice is half a
    millisecond, and as processor sharing would have it the wait would be 20 to 30 % less."""
    work, rate = Distribution("uniform", 2 * 10**9, 0.0, 0, 4 * 10**9), busy * cores / 2e-3
    found = wait_s(tmp_path, cores, rate, UP_TO_4MS)
    turns = spread_of_turns(work, 3e-3)
    first = sliced(rate, 2e-3, slices_square(work, 3e-3), cores, 0.0, turns.seconds / 2e-3, 3e-3)
    more = float(later_turns(first, turns.numbers, 3e-3) @ turns.chances)
    assert first.mean_s + more == pytest.approx(found, rel=0.12)
    assert first.mean_s + first.others * 0.125e-3 < 0.85 * found


def test_who_was_just_served_finds_its_core_free(tmp_path: Path) -> None:
    """A work of 10 us and one of 2 ms at once after it: that does not wait, so both together wait as long as anybody does once."""
    found = wait_s(tmp_path, 2, 310, "10us", quantum_ms=1000, then_ns=2_000_000)
    first = sliced(2 * 310, 1e-3, 2e-6, 2, 0.0)
    assert found == pytest.approx(first.mean_s, rel=0.15)
    assert -math.expm1(-1e-5 / first.settles_s) < 0.05


def test_softirq_takes_from_threads() -> None:
    assert sliced(0.5, 1.0, 2.0, 1, 0.2).mean_s == pytest.approx(0.625 / 0.375 * 1.25)


def test_work_as_numbers() -> None:
    assert cv2(Distribution("uniform", 10**12, 0.0, 0, 2 * 10**12)) == pytest.approx(1 / 3)
    exponential = Distribution("exponential", 10**12, 1.0)
    turns = spread_of_turns(exponential, 1.0)  # a further turn with each whole slice
    assert turns.numbers @ turns.chances == pytest.approx(1 / (math.e - 1), rel=0.01)
    assert turns.seconds == pytest.approx(math.exp(-1), rel=0.01)
    assert slices_square(exponential, 1e3) == pytest.approx(2.0, rel=0.01)
    assert slices_square(Distribution("constant", 25 * 10**11), 1.0) == pytest.approx(2.25)


def test_periodic_streams_wait_less_than_random_arrivals() -> None:
    """nD/D/1 with any phases, seen at random times: within 5 % of what is played, and a fourth of M/D/1's wait or less."""
    rng, busy = np.random.default_rng(1), 0.95
    for streams in (4, 16):
        period, waits = streams / busy, []
        for _ in range(400):
            begins = np.sort(rng.random(streams)) * period
            work = now = 0.0
            seen = np.sort(rng.random(20)) * period
            for turn in range(2):  # the second one is like all others
                for at, service in sorted([*((t, 1.0) for t in begins), *((t, 0.0) for t in seen)]):
                    at += turn * period
                    work, now = max(0.0, work - (at - now)) + service, at
                    if turn and not service:
                        waits.append(work)
        found = periodic(streams, busy, 1.0)
        assert found.mean_s == pytest.approx(np.mean(waits), rel=0.05)
        assert found.chance == pytest.approx(np.mean(np.array(waits) > 0), rel=0.05)
        assert found.mean_s < 0.25 * wait(busy, 1.0, 1.0).mean_s
        those = np.array([each for each in waits if each > 0])
        assert math.sqrt(1 / found.shape) == pytest.approx(those.std() / those.mean(), rel=0.05)


def test_a_core_of_many_is_free_for_nearly_everybody() -> None:
    """With 96 cores and little work the chance to wait is smaller than any number that a computer has."""
    found = sliced(50.0, 2e-4, 4e-8, 96, 0.0)
    assert found.chance == found.mean_s == 0.0
    assert found.settles_s == pytest.approx(
        sliced(50.0, 2e-4, 4e-8, 48, 0.0).settles_s / 2, rel=0.02
    )
