"""Chooses the events of a large matrix whose first run can wait, and the rows that stand for them.

The others hit every service with a crash, and have one of each kind of zone and lasting outage.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Sequence

from netsim.analysis.failures.alike import MAX_STAKE_RATIO, find_stand_ins
from netsim.analysis.failures.packing import is_shareable
from netsim.analysis.failures.series import CaseSeries
from netsim.core.grouping import group_by_key
from netsim.results.schema.failure_matrix import MAX_AGREEING_RATIO

#: For an event, those of which the worst stands for it until it has a run.
StandIns = dict[CaseSeries, list[CaseSeries]]


def choose_stand_ins(cases: Sequence[CaseSeries]) -> StandIns:
    """Return the stand-ins of some events, which are in the order of their predictions."""
    outlooks = {series: series.describe_outlook(_measure_rps(series)) for series in cases}
    by_services = _cover_all_services(cases)
    others = {series: each for series, each in outlooks.items() if series not in by_services}
    alike = find_stand_ins(cases[0].screener.model, others, MAX_STAKE_RATIO)
    return by_services | {series: [x] for series, x in alike.items() if x is not series}


def list_crashes_of_new_services(cases: Sequence[CaseSeries]) -> set[CaseSeries]:
    """Return the crashes that together hit every service. Some only have an alike stand-in."""
    return set(_list_plain_crashes(cases)).difference(_cover_all_services(cases))


def _list_plain_crashes(cases: Sequence[CaseSeries]) -> list[CaseSeries]:
    return [series for series in cases if series.row_kind == "node" and is_shareable(series)]


def _cover_all_services(cases: Sequence[CaseSeries]) -> StandIns:
    groups = group_by_key((_identify(series), series) for series in _list_plain_crashes(cases))
    return {x: others for group in groups.values() for x, others in _cover_services(group).items()}


def pair_zones(cases: Sequence[CaseSeries]) -> StandIns:
    """Let the loss of a zone with the Raft leader stand for that without. It is the worse one.

    The reverse holds for an outage that lasts, to which an election adds nothing.
    """
    zones = (x for x in cases if x.row_kind == "zone" and not x.case.description.unlucky)
    stand_ins: StandIns = {}
    for twins in group_by_key((series.case.subject, series) for series in zones).values():
        first, *others = sorted(twins, key=lambda x: x.case.has_leader == x.prediction.is_ongoing)
        stand_ins |= {series: [first] for series in others}
    return stand_ins


def _measure_rps(series: CaseSeries) -> float:
    prediction = series.prediction
    return prediction.lasting_rps or series.screener.traffic.count_rps(prediction.shares)


def _identify(series: CaseSeries) -> Hashable:
    node = series.screener.model.nodes[series.case.subject]
    is_entry = node.name in series.screener.traffic.entry_nodes
    return node.group, is_entry, series.prediction.ending


def _cover_services(crashes: Sequence[CaseSeries]) -> StandIns:
    """Return the stand-ins of the crashes that take no more of a service than another one does."""
    hitting = defaultdict[str, list[CaseSeries]](list)
    covered = defaultdict[str, float](float)
    stand_ins = {}
    for series in crashes:
        shares = {
            name: series.prediction.shares[name] for name in sorted(series.footprint.services)
        }
        is_new = any(share > MAX_AGREEING_RATIO * covered[x] for x, share in shares.items())
        if is_new or series is crashes[0]:
            for name, share in shares.items():
                hitting[name].append(series)
                covered[name] = max(covered[name], share)
        else:
            others = dict.fromkeys(other for name in shares for other in hitting[name])
            stand_ins[series] = list(others) or [crashes[0]]
    return stand_ins
