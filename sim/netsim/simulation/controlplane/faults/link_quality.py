"""Combines the faults that are in force at one direction of a link."""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import NamedTuple

from netsim.network.traffic import LOSS_CLASSES_BY_TRAFFIC, LossClass
from netsim.scenario.schema.fault_spec import FaultSpec
from netsim.simulation.controlplane.network.reachability import DIRECTION_RX, DIRECTION_TX


class LinkQuality(NamedTuple):
    """What faults do to one direction of a link. `selective_loss` is indexed by `LossClass`."""

    loss: float
    selective_loss: tuple[float, ...]
    delay_ps: int
    jitter_ps: int


def list_directions(fault: FaultSpec) -> list[int]:
    """Return the directions of its target's link that a fault affects."""
    affected = {DIRECTION_TX: fault.affects_outgoing, DIRECTION_RX: fault.affects_incoming}
    return [direction for direction, is_affected in affected.items() if is_affected]


def combine_faults(faults: Iterable[FaultSpec]) -> LinkQuality:
    """Add up the delays and the variances of the jitter. Losses are independent."""
    loss = 0.0
    selective_loss = [0.0] * LossClass.COUNT
    delay_ps = jitter_ps = 0
    for fault in faults:
        delay_ps += fault.delay or 0
        jitter_ps = round(math.hypot(jitter_ps, fault.jitter or 0))
        added = 1.0 if fault.block else fault.loss or 0.0
        if fault.traffic is None:
            loss += added * (1 - loss)
            continue
        for index in LOSS_CLASSES_BY_TRAFFIC[fault.traffic]:
            selective_loss[index] += added * (1 - selective_loss[index])
    return LinkQuality(loss, tuple(selective_loss), delay_ps, jitter_ps)
