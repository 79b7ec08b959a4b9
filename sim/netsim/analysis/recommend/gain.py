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
from netsim.analysis.experiment.stopping import CHANGE, LOAD

#: The relative width of the interval after a change, and that of a bracket from single runs.
CHANGE_TOLERANCE = 0.2
SINGLE_RUN_TOLERANCE = 0.3


def choose_higher_load(before: MaxLoad) -> float:
    """Return the load that a change should reach. One that was already simulated is preferred."""
    capacity = before.sustained
    if capacity < 1:
        return 1.0
    if before.is_low_precision:  # A smaller gain would be lost in the difference between two runs.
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
    if before.is_low_precision:
        # Within the old interval, one run can pass by sampling error.
        needed = max(needed, before.factor.high or 0)
        start = max(needed, choose_higher_load(before))
        search = LoadSearch(runner, peaks, LOAD.at_most(1), SINGLE_RUN_TOLERANCE)
        after = search.run(first_load=start, min_load=needed)
    else:
        rule = LOAD.at_most(CHANGE.runs)
        after = LoadSearch(runner, peaks, rule, CHANGE_TOLERANCE, runner.effort.load_s).run(known)
    return after if after.sustained > needed else None
