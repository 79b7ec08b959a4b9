"""The wait for cores beside threads that always compute.

The kernel is fair (`netsim.simulation.dataplane.handlers.eevdf`): while a thread wants a core, each other one there has as much of it as the thread itself, and a thread that slept
with less brings that along. So a work waits for each such thread as long as it lasts, in the mean, however short it is: most works of a
few microseconds do not wait at all, and one in many waits for the rest of a time slice. Works that are there together wait for one another, too, as in
processor sharing with permanent customers (Kleinrock, Queueing Systems II, 4.4), where a work lasts (threads + 1) / (1 - u) times as long.
Who finds a core without such a thread free takes that; the others are those that Erlang's loss formula tells.
"""

from __future__ import annotations

import math
from typing import NamedTuple

from netsim.simulation.analytic.constants import constants
from netsim.simulation.analytic.queues import MOST, NONE, Wait, erlang_b


class Beside(NamedTuple):
    """The wait of others, and the share of all cores that threads have which always compute."""

    wait: Wait
    share: float


def beside(
    rate: float,
    mean_s: float,
    slices_s2: float,
    cores: int,
    threads: int,
    softirq_share: float,
    quantum_s: float,
    awake: float = 1.0,
    recovered_s: float = 0.0,
) -> Beside:
    """For ``rate`` works a second of ``mean_s`` with the mean ``slices_s2`` of the sum of their turns' squares, beside so many such
    ``threads`` on ``cores``. ``awake``: the share of the works whose thread has slept before, the others go on; ``recovered_s``: what of the mean is done in
    time slices after which the work goes on, and waits anew (``Wait.again_s``)."""
    stretch = 1 / (1 - min(softirq_share, MOST))
    load = rate * mean_s * stretch
    apart = max(0, cores - threads)
    taken, each = cores - apart, threads / (cores - apart)
    come = erlang_b(apart, load)  # to a core that such a thread has
    busy = min(MOST, load * come / taken)
    share = taken * (1 - busy) / cores * (1 - min(softirq_share, 1.0))
    if rate <= 0 or mean_s <= 0:
        return Beside(NONE, share)
    known, turn_s = constants(), each * quantum_s
    # On several cores fewer meet on one; how many fewer is a fit (`computing_spread`), as is what those forgive who slept with too much.
    residual_s = stretch * slices_s2 / (2 * mean_s)
    meet = busy ** (taken**known.computing_spread)
    fair = known.computing_fair + known.computing_varies * residual_s * awake / mean_s
    away_s = min(1.0, fair) * each * max(0.0, mean_s * stretch - recovered_s) / awake / (1 - meet)
    served_s = meet * residual_s / (1 - meet)
    # Who waits does so for up to a turn of each, spread evenly; what is served before is as good as exponential.
    often = away_s / (turn_s / 2)
    felt = often / math.hypot(1.0, often)
    shape = (away_s + served_s) ** 2 / (away_s**2 / 3 + served_s**2)
    wait = Wait(
        come * (felt + (1 - felt) * meet),
        come * (away_s + served_s),
        busy * come / (1 - busy * come),
        again_s=come * turn_s,
        shape=shape,
    )
    return Beside(wait, share)
