"""Bottleneck candidates: nodes and networks that drop or refuse traffic at any load."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.analysis.capacity.bottlenecks.base import BottleneckCandidate, TrialMeasurements
from netsim.core.messages import message
from netsim.network.path.blockages import list_traffic_blockages


def find_blocked_traffic_bottlenecks(trial: TrialMeasurements) -> Iterator[BottleneckCandidate]:
    """Yield a bottleneck candidate for each configuration problem that blocks traffic.

    An example is a node without IPVS. Problems that affect no traffic in the scenario are left out.
    """
    for cause, _, repairs, _, is_in_use in list_traffic_blockages(trial.model):
        if is_in_use:
            description = message("bottleneck.blocked", reason=cause.message)
            yield BottleneckCandidate(cause.code, cause.where, description, repairs[-1].values, 1.0)
