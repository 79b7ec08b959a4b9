"""Tests that the event queue returns events in sorted order for any distribution of times."""

from __future__ import annotations

import bisect
from typing import Any

import numpy as np
import numpy.typing as npt
import pytest

from netsim.analysis.inputs.loading import loads
from netsim.core.jit.compiled import entry_point
from netsim.network.build import build_model
from netsim.simulation.dataplane.driver.memory import DataPlaneMemory
from netsim.simulation.dataplane.events.queue import (
    enqueue_event,
    move_heap_events_to_wheel,
    peek_next_event,
    pop_event,
    resize_timing_wheel_buckets,
)
from netsim.simulation.dataplane.setup.topology import Topology
from netsim.simulation.dataplane.tables import NEVER, view_memory_as_run_state
from tools.minimal_scenario import MINIMAL_SCENARIO

PUSH, POP, TUNE = range(3)
STEP_COUNT = 6000
IntArray = npt.NDArray[np.int64]


def _replay_steps(memory: Any, actions: Any, times_ps: Any, orders: Any, popped: Any) -> None:
    """Apply the steps to the queue and store each popped event's time, order and ID in `popped`."""
    run = view_memory_as_run_state(memory)
    for i in range(len(actions)):
        if actions[i] == PUSH:
            enqueue_event(run, times_ps[i], orders[i], (0, i, 0, 0))
        elif actions[i] == TUNE:
            resize_timing_wheel_buckets(run)
        else:
            event = pop_event(run, peek_next_event(run))
            run.now_ps = event.time_ps
            if i % 5 == 0:
                move_heap_events_to_wheel(run, run.now_ps + (1 << i % 40))
            popped[i, 0] = event.time_ps
            popped[i, 1] = event.tiebreak_order
            popped[i, 2] = event.subject_id


replay_steps = entry_point(_replay_steps)


def generate_steps(
    rng: np.random.Generator, gaps_ps: list[int], max_order: int
) -> tuple[IntArray, IntArray, IntArray, list[tuple[int, int, int]]]:
    """Generate random pushes and pops, and the events that a sorted list would pop.

    Each event is due one to three times a gap from now, with a sort order within +/- `max_order`.
    """
    actions, times_ps, orders = (np.zeros(STEP_COUNT, np.int64) for _ in range(3))
    orders[:] = rng.integers(-max_order, max_order, STEP_COUNT)
    draws = zip(
        (rng.random(STEP_COUNT) < 0.001).tolist(),
        rng.random(STEP_COUNT).tolist(),
        (rng.choice(gaps_ps, STEP_COUNT) * rng.integers(1, 4, STEP_COUNT)).tolist(),
        orders.tolist(),
        strict=True,
    )
    waiting: list[tuple[int, int, int]] = []
    expected: list[tuple[int, int, int]] = []
    now_ps, is_growing = 0, True
    for i, (should_tune, uniform, gap_ps, order) in enumerate(draws):
        is_growing = len(waiting) < (900 if is_growing else 50)
        if should_tune:
            actions[i] = TUNE
        elif waiting and uniform < (0.4 if is_growing else 0.6):
            actions[i] = POP
            expected.append(waiting.pop(0))
            now_ps = expected[-1][0]
        else:
            times_ps[i] = now_ps + gap_ps
            bisect.insort(waiting, (now_ps + gap_ps, order, i))
    return actions, times_ps, orders, expected


@pytest.mark.parametrize(
    "gaps_ps",
    [
        [0, 1_000],
        [0, 0, 0, 10**6],
        [10**6],
        [10**6, 10**9, 10**13],
        [0, 7, 10**6],
        list(range(1, 10**6, 997)),
    ],
    ids=[
        "nanosecond-gaps",
        "mostly-simultaneous",
        "hundreds-of-ties",
        "far-future",
        "tiny-gaps-and-ties",
        "rare-ties",
    ],
)
@pytest.mark.parametrize("max_order", [1 << 62, 3])
@pytest.mark.parametrize("seed", range(4))
def test_events_pop_in_order_of_time_and_sort_order(
    gaps_ps: list[int], max_order: int, seed: int
) -> None:
    actions, times_ps, orders, expected = generate_steps(
        np.random.default_rng(seed), gaps_ps, max_order
    )
    scenario = loads(MINIMAL_SCENARIO)
    memory = DataPlaneMemory(Topology(scenario, build_model(scenario), 1, 0))
    memory.run.now_ps, memory.run.advance_until_ps = 0, NEVER
    popped = np.zeros((STEP_COUNT, 3), np.int64)
    replay_steps(memory.cells, actions, times_ps, orders, popped)
    actual = [tuple(row) for row in popped[actions == POP].tolist()]
    assert [row[:2] for row in actual] == [row[:2] for row in expected]
    assert len({row[2] for row in actual}) == len(actual)
