"""The data plane's queue of events: the order of a sorted list, whatever the times and however many share one."""

from __future__ import annotations

import bisect
from typing import Any

import numpy as np
import numpy.typing as npt
import pytest

from netsim.core.jit.compiled import entry_point
from netsim.simulation.dataplane.events.queue import (
    enqueue_event,
    peek_next_event,
    pop_event,
    tune_bucket_width,
)
from netsim.simulation.dataplane.memory import DataPlaneMemory
from netsim.simulation.dataplane.tables import view_run_state
from netsim.testing.star_benchmark import StarBenchmark

QUEUE, TAKE, TUNE = range(3)
STEPS = 6000
Ints = npt.NDArray[np.int64]


def _play(memory: Any, what: Any, times: Any, orders: Any, found: Any) -> None:
    """Do all steps; ``found``: time, order and number of the event that each step took."""
    run = view_run_state(memory)
    for i in range(len(what)):
        if what[i] == QUEUE:
            enqueue_event(run, times[i], orders[i], 0, i, 0, 0)
        elif what[i] == TUNE:
            tune_bucket_width(run)
        else:
            event = pop_event(run, peek_next_event(run))
            run.now_ps = event.time_ps
            found[i, 0], found[i, 1], found[i, 2] = (
                event.time_ps,
                event.sort_order,
                event.subject_row_id,
            )


play = entry_point(_play)


def steps(
    rng: np.random.Generator, gaps: list[int], alike: int
) -> tuple[Ints, Ints, Ints, list[tuple[int, int, int]]]:
    """Queueing and taking in turn, at times that lie some gap after the present one; orders are among ``alike``. And what is
    taken, by a sorted list."""
    what, times, orders = (np.zeros(STEPS, np.int64) for _ in range(3))
    orders[:] = rng.integers(-alike, alike, STEPS)
    drawn = zip(
        (rng.random(STEPS) < 0.001).tolist(),
        rng.random(STEPS).tolist(),
        (rng.choice(gaps, STEPS) * rng.integers(1, 4, STEPS)).tolist(),
        orders.tolist(),
        strict=True,
    )
    waiting: list[tuple[int, int, int]] = []
    taken: list[tuple[int, int, int]] = []
    now, grows = 0, True
    for i, (tunes, luck, gap, order) in enumerate(drawn):
        grows = len(waiting) < (900 if grows else 50)
        if tunes:
            what[i] = TUNE
        elif waiting and luck < (0.4 if grows else 0.6):
            what[i] = TAKE
            taken.append(waiting.pop(0))
            now = taken[-1][0]
        else:
            times[i] = now + gap
            bisect.insort(waiting, (now + gap, order, i))
    return what, times, orders, taken


@pytest.mark.parametrize(
    "gaps",
    [
        [0, 1_000],
        [0, 0, 0, 10**6],
        [10**6],
        [10**6, 10**9, 10**13],
        [0, 7, 10**6],
        list(range(1, 10**6, 997)),
    ],
    ids=[
        "one picosecond",
        "many at once",
        "hundreds at once",
        "far",
        "near and at once",
        "seldom at once",
    ],
)
@pytest.mark.parametrize("alike", [1 << 62, 3])
@pytest.mark.parametrize("seed", range(4))
def test_events_come_in_the_order_of_a_sorted_list(gaps: list[int], alike: int, seed: int) -> None:
    what, times, orders, expected = steps(np.random.default_rng(seed), gaps, alike)
    memory = DataPlaneMemory(StarBenchmark(2, 1000).world)
    memory.run.now_ps = 0
    found = np.zeros((STEPS, 3), np.int64)
    play(memory.cells, what, times, orders, found)
    got = [tuple(row) for row in found[what == TAKE].tolist()]
    assert [row[:2] for row in got] == [row[:2] for row in expected]
    assert len({row[2] for row in got}) == len(got)
