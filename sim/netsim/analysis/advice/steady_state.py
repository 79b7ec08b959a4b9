"""The scenario as it is on a usual day: nothing fails, nobody changes anything, and the load is as high as it gets."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from netsim.core.time_units import PS_PER_S
from netsim.results.metrics.latency import compute_mean_latency_ps
from netsim.scenario.load_factor import scale_load

if TYPE_CHECKING:
    from netsim.results.records.run_record import RunRecord
    from netsim.scenario.schema.root import Scenario

#: What a trial measures at least (ps), and in mean latencies: shorter ones begin and end with the same few requests.
SHORTEST_PS = PS_PER_S // 4
LATENCIES = 20
#: Visits of the longest trial that is made to find an end, which takes some seconds.
LONGEST_VISITS = 4e6
LONGEST_PS = 3600 * PS_PER_S
#: Time before the measured period, as a share of it.
WARM_UP = 0.25
#: A trial is so much of a run, and has so many requests of each workload at least, and so many visits at stations (which take about a
#: microsecond each).
SHARE_OF_RUN = 0.1
MIN_REQUESTS = 150.0
MIN_IN_ALL = 2500.0
MIN_VISITS, MAX_VISITS = 1e5, 2e6
#: A request of so many visits moves many megabytes; a trial has fewer of them, which take so many visits together.
HEAVY, HEAVY_VISITS = 1e3, 5e5


def steady(scenario: Scenario) -> Scenario:
    """Without faults and operations; a line of rates stays at its highest, and a rule that scales a service has done so."""
    load = {}
    for name, old in scenario.load.items():
        new: dict[str, object] = {"start": 0}
        if old.rate is not None and len(old.rate.points) > 1:
            highest = max(rate for _, rate in old.rate.points)
            new["rate"] = replace(old.rate, points=((0, highest),))
        load[name] = old.model_copy(update=new)
    services = {
        name: one
        if one.autoscale is None
        else one.model_copy(update={"replicas": one.autoscale.max, "autoscale": None})
        for name, one in scenario.services.items()
    }
    return scenario.model_copy(
        update={"load": load, "services": services, "faults": (), "operations": ()}
    )


@dataclass(frozen=True, slots=True)
class Span:
    """How long trials are: ``requests`` in all, and ``least`` of each workload, at the present rates ``per_s`` (1/s, by
    workload). ``shortest_ps``: the least measured time; ``highest``: the most times the load that a trial can take in reasonable
    time."""

    per_s: dict[str, float]
    requests: float
    least: float = 0.0
    shortest_ps: int = SHORTEST_PS
    highest: float = math.inf

    @classmethod
    def of(cls, scenario: Scenario, least: float) -> Span:
        """As many requests as the scenario's own measured time has by its rates of arrivals, and at least so many."""
        per_s = {
            name: max(r for _, r in load.rate.points)
            for name, load in scenario.load.items()
            if load.rate is not None
        }
        return cls(per_s, max(least, sum(per_s.values()) * scenario.duration / PS_PER_S))

    @classmethod
    def like(cls, scenario: Scenario, record: RunRecord, replications: int) -> Span:
        """A part of what so many replications take, each of which is like ``record``."""
        asked = {
            name: float(record.workloads[name].fates.sum())
            for name, load in scenario.load.items()
            if load.bulk is None
        }
        each = record.visits / max(1.0, sum(asked.values()))
        visits = min(max(replications * record.visits * SHARE_OF_RUN, MIN_VISITS), MAX_VISITS)
        per_s = {name: count / (record.duration_ps / PS_PER_S) for name, count in asked.items()}
        latency_ps = max(
            (compute_mean_latency_ps(record.workloads[name]) or 0.0 for name in asked), default=0.0
        )
        # Where a backlog grows, latencies tell how long the run was, and no trial has to be longer.
        shortest = round(
            min(max(LATENCIES * latency_ps, SHORTEST_PS), max(record.duration_ps, SHORTEST_PS))
        )
        visits_per_s = each * sum(per_s.values())
        highest = LONGEST_VISITS / max(1.0, visits_per_s * (1 + WARM_UP) * shortest / PS_PER_S)
        requests = max(visits / max(each, 1.0), MIN_IN_ALL if each < HEAVY else HEAVY_VISITS / each)
        return cls(per_s, requests, MIN_REQUESTS, shortest, max(2.0, highest))

    def at(self, scenario: Scenario, factor: float) -> Scenario:
        """The scenario at ``factor`` times its load, as long as it takes; at its own load as long as it says, so that a change which
        is tried gives the very numbers of a run with it."""
        asking = [name for name, load in scenario.load.items() if load.bulk is None]
        return scenario if factor == 1 else self.cut(scale_load(scenario, factor, asking), factor)

    def cut(self, scenario: Scenario, factor: float) -> Scenario:
        """The scenario as long as it takes with ``factor`` times the present load, which it has already."""
        total = sum(self.per_s.values()) * factor
        wanted_s = self.requests / total if total else 0.0
        rarest = min((rate for rate in self.per_s.values() if rate), default=0.0) * factor
        if rarest:
            wanted_s = max(wanted_s, min(self.least / rarest, 4 * wanted_s))
        duration = round(min(max(wanted_s * PS_PER_S, self.shortest_ps), LONGEST_PS))
        warmup = max(SHORTEST_PS, round(WARM_UP * duration))
        return scenario.model_copy(update={"duration": duration, "warmup": warmup})
