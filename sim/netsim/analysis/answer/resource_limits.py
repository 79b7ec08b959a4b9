"""Ranks what runs out as the load grows, with all nodes up and with one down.

The figures are calculated for evenly balanced replicas. They leave out memory, a server's
connection limit, sessions, bulk transfers and background threads. With hundreds of tasks, only the
crashes that screening finds riskiest in each node group are calculated.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from typing import NamedTuple

from netsim.analysis.capacity.bound import MAX_LOAD_FACTOR
from netsim.analysis.capacity.result import MaxLoad
from netsim.analysis.experiment.case import Case
from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.experiment import Experiment, select_held_peaks
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.failures.cases import list_node_failures
from netsim.analysis.failures.screening import Screener
from netsim.core.grouping import group_by_key
from netsim.network.demand import compute_demand
from netsim.network.demand.ranking import Saturation, find_saturations
from netsim.network.model.entities import Model
from netsim.network.model.names import find_owner, parse_resource_name
from netsim.results.schema.summary import ResourceLimit

#: A swarm with hundreds of services has as many worker pools, which would hide all other limits.
MAX_LIMITS_PER_KIND = 5


class Crash(NamedTuple):
    """The crash of one node, and what is then full first. `saturations` is None in an outage."""

    case: Case
    saturations: dict[tuple[str, str], Saturation] | None

    @property
    def factor(self) -> float:
        """The multiple of the load that fills the first resource."""
        if self.saturations is None:
            return 0.0
        return min((each.factor for each in self.saturations.values()), default=math.inf)

    def get_factor_of(self, owner: str | None) -> float:
        """Return the multiple of the load that fills a resource of a node group or service."""
        own = (x.factor for (_, name), x in (self.saturations or {}).items() if name == owner)
        return min(own, default=math.inf)


def iter_calculated_crashes(peak: Experiment, model: Model, max_tasks: int) -> Iterator[Crash]:
    """Yield the distinct crashes of one node. Of a large swarm, only the riskiest count."""
    screener = Screener(model, compute_demand(model))
    cases = list_node_failures(model, peak.pilot, with_followers=False)
    left = max(1, max_tasks // (len(model.tasks) + len(model.nodes)))
    if len(cases) > left:
        risks = {x: screener.predict(x, is_exact=False).screening.utilization for x in cases}
        cases.sort(key=lambda case: (not case.services_only_on_this_node, -risks[case]))
        # The groups take turns, so that similar crashes in one of them do not use up the budget.
        groups = group_by_key((model.nodes[x.subject].group, x) for x in cases)
        turns = {x: turn for each in groups.values() for turn, x in enumerate(each)}
        cases.sort(key=lambda case: (not case.services_only_on_this_node, turns[case]))
    for case in cases:
        swarm = screener.build_survivors(case)
        if not swarm:
            yield Crash(case, None)
            continue
        yield Crash(case, find_saturations(model, swarm))
        left -= 1
        if left == 0:
            return


def rank_limits(runner: Runner, found: MaxLoad) -> tuple[ResourceLimit, ...]:
    """Return the resources in the order in which they are full, each at its own worst peak.

    Autoscaled services have the replicas that they run at the max load.
    """
    passing = found.bracket.passing_bound
    load = passing if found.peaks[0].system.is_autoscaled and passing else 1.0
    limits = (
        x
        for peak in select_held_peaks(found.peaks)
        for x in _iter_limits(runner, peak.at_load(load), found.evidence.get(load))
    )
    ranked: dict[tuple[str, str], ResourceLimit] = {}
    for each in sorted(limits, key=lambda each: each.factor):
        if sum(kind == each.kind for kind, _ in ranked) < MAX_LIMITS_PER_KIND:
            ranked.setdefault((each.kind, each.owner), each)
    return tuple(ranked.values())


def _iter_limits(
    runner: Runner, peak: Experiment, known: Evidence | None
) -> Iterator[ResourceLimit]:
    # The demand of a simulated model is already calculated, which takes seconds in a large swarm.
    metrics = None
    if known and known.experiment.peak == peak.peak and not known.experiment.case:
        metrics = known.metrics
    model = metrics.model if metrics else runner.models.get(peak.loaded)
    crashes = list(iter_calculated_crashes(peak, model, runner.allowances.ranked_tasks))
    # Without a crash of one of its own nodes, the worst case of a group or service is unknown.
    untested = {*model.scenario.nodes, *model.services}
    for crash in crashes:
        untested.discard(model.nodes[crash.case.subject].group)
        untested.difference_update(crash.case.description.services)

    for (kind, owner), all_up in find_saturations(model, model).items():
        if all_up.factor >= MAX_LOAD_FACTOR:
            continue
        after_crashes = _list_factors_after_crashes(model, crashes, (kind, owner), all_up)
        node_down = None
        node_down_factor = None
        if after_crashes and owner not in untested:
            factor, node_down = min(after_crashes)
            node_down_factor = min(factor, all_up.factor) * peak.load_factor
        yield ResourceLimit(
            resource=all_up.resource,
            kind=kind,
            owner=owner,
            service=all_up.service,
            factor=all_up.factor * peak.load_factor,
            node_down_factor=node_down_factor,
            node_down=node_down,
        )


def _list_factors_after_crashes(
    model: Model, crashes: list[Crash], key: tuple[str, str], all_up: Saturation
) -> list[tuple[float, str]]:
    """Return the load that fills a resource after each crash, with the node that crashed."""
    factors = []
    for crash in crashes:
        if crash.saturations is None:
            if _is_lost(model, crash.case, all_up):
                factors.append((0.0, crash.case.subject))
        elif key in crash.saturations:
            factors.append((crash.saturations[key].factor, crash.case.subject))
    return factors


def _is_lost(model: Model, case: Case, saturation: Saturation) -> bool:
    task = find_owner(model, saturation.resource).task
    site = task.node.name if task else parse_resource_name(saturation.resource).site
    return case.subject == site
