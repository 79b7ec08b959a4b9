"""Proposes settings with which a replica set changes its primary sooner."""

from __future__ import annotations

import math
from collections.abc import Iterator

from netsim.analysis.recommend.change import ScenarioChange, propose_settings
from netsim.core.messages import message
from netsim.scenario.replica_sets import identify_replica_set_software
from netsim.scenario.schema.root import Scenario


def propose_faster_failover(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose the timing settings with which the replica set `where` elects a primary sooner."""
    if (spec := scenario.replica_sets.get(where)) is None:
        return
    recommendation = identify_replica_set_software(spec).facts.get("faster_failover")
    if recommendation is None:
        return
    path = ("replica_sets", where, "software_options")
    values = {(*path, key): value for key, value in recommendation["options"].items()}
    step = message("change.faster_failover", replica_set=where, settings=recommendation["settings"])
    for change in propose_settings(scenario, values, step):
        before, after = (_get_promotion_ps(x, where) for x in (scenario, change.apply_to(scenario)))
        if after < before:
            yield change


def _get_promotion_ps(scenario: Scenario, name: str) -> float:
    """Return how long the events leave a set without a primary. One that is stopped hands over."""
    spec = scenario.replica_sets[name]
    is_planned = scenario.operations and not scenario.faults
    time = spec.switchover if is_planned and spec.switchover else spec.failover
    return time.mean if time else math.inf
