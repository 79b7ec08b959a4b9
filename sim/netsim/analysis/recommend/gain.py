"""Measures the max load of a changed scenario, to compare it with a known one."""

from __future__ import annotations

from collections.abc import Sequence

from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.capacity.root_cause import (
    BOTTLENECK_TEST_OVERLOAD_FACTOR,
    MAX_BOTTLENECK_TEST_OVERLOAD_FACTOR,
)
from netsim.analysis.capacity.search import LoadSearch
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment
from netsim.analysis.experiment.runner import Runner


def choose_higher_load(before: MaxLoad) -> float:
    """Return the load that a change should reach. One that was already simulated is preferred."""
    capacity = before.sustained
    if capacity < 1:
        return 1.0
    if before.is_costly:  # A smaller gain would be lost in the difference between two runs.
        return MAX_BOTTLENECK_TEST_OVERLOAD_FACTOR * capacity
    target = BOTTLENECK_TEST_OVERLOAD_FACTOR * capacity
    return max((x for x in before.list_failing_loads() if capacity < x <= target), default=target)


def find_higher_max_load(
    runner: Runner,
    before: MaxLoad,
    peaks: Sequence[Experiment],
    min_gain: float,
    known: Sequence[Evidence] = (),
) -> MaxLoad | None:
    """Return the max load after a change, or None unless it is `min_gain` times that before.

    `peaks` are those of `before` with the change, and `known` is as for `LoadSearch.run`. A large
    swarm gets single runs, which start with the one that has tested the change.
    """
    needed = min_gain * before.sustained
    search = LoadSearch(runner, peaks)
    if before.is_costly:
        needed = max(needed, before.factor.high or 0)  # Below that, one run can pass by chance.
        after = search.run(first_load=max(needed, choose_higher_load(before)), min_load=needed)
    else:
        after = search.run(known)
    return after if after.sustained > needed else None
