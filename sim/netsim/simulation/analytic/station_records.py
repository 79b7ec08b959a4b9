"""Station records from rates: busy time, waits and bytes, as the other engines count them."""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import TYPE_CHECKING

from netsim.core.time_units import PS_PER_S
from netsim.results.records.histogram import get_bucket_index
from netsim.results.records.run_record import ResourceRecord
from netsim.simulation.analytic.queues import NONE, Floats, Wait
from netsim.simulation.analytic.solve import Stations

if TYPE_CHECKING:
    from netsim.simulation.analytic.simulate import Period

LEVELS = 200  # points at which the exponential wait of those who wait is counted, over all states
LEAST = 20  # and in each, at the least


def station_records(stations: Stations, periods: Sequence[Period]) -> dict[str, ResourceRecord]:
    """Every station over the measured period; threads' time is shared equally by a node's cores."""
    alike: dict[int, list[Period]] = {}
    for period in periods:
        alike.setdefault(id(period.state), []).append(period)
    shares = {id(period.stations): period.stations for period in periods}
    met = {key: _met(share) for key, share in shares.items()}
    lasting = {key: sum(period.seconds for period in members) for key, members in alike.items()}
    records: dict[str, ResourceRecord] = {}
    for name, old in stations.known.items():
        record = records[name] = ResourceRecord(name, old.kind, old.node, old.servers)
        key = f"{old.node}/cpu" if old.kind == "cpu" else name
        record.busy_by_slice_ps = [_busy_ps(record, key, period) for period in periods]
        record.busy_ps = sum(record.busy_by_slice_ps)
        share = 1 / stations.cores(old.node) if old.kind == "cpu" else 1.0
        for which, members in alike.items():
            visits, sent = met[id(members[0].stations)]
            if key not in visits and key not in sent:
                continue
            state, rates = members[0].state, members[0].offered
            seconds = lasting[which]
            record.bytes_sent += round(
                seconds * sum(rates[w] * each for w, each in sent.get(key, ()))
            )
            there = {w: left.get(key, 1.0) for w, left in state.reached.items()}
            count = (
                share
                * seconds
                * sum(rates[w] * each * there.get(w, 1.0) for w, each in visits.get(key, ()))
            )
            lost, levels = state.lost.get(key, 0.0), max(LEAST, LEVELS // len(alike))
            record.drops += round(count * lost)
            taken = round(count) - round(count * lost)
            if key in state.buffers:
                _count_levels(record, state.buffers[key].waits_s, taken)
            else:
                _count_waits(record, state.waits.get(key, NONE), taken, levels)
        record.served, record.dropped = record.waits, record.drops
        record.arrived = record.served + record.dropped
    return records


Shares = dict[str, list[tuple[str, float]]]


def _met(stations: Stations) -> tuple[Shares, Shares]:
    """By station, which workloads meet it: visits and bytes on the wire per request."""
    visits: Shares = {}
    sent: Shares = {}
    for workload, probe in stations.probes.items():
        for name, demand in probe.demands.items():
            visits.setdefault(name, []).append((workload, demand.visits))
        for name, each in probe.wire_bytes.items():
            sent.setdefault(name, []).append((workload, each))
    return visits, sent


def _busy_ps(record: ResourceRecord, key: str, period: Period) -> int:
    state = period.state
    if key not in state.busy and key not in state.computing:
        return 0
    busy = state.busy.get(key, 0.0) + state.computing.get(key, 0.0)
    return round(min(1.0, busy) * (period.end_ps - period.start_ps) * record.servers)


def _count_waits(record: ResourceRecord, wait: Wait, count: int, levels: int) -> None:
    if not count:
        return
    record.waits += count
    record.wait_sum_ps += round(count * wait.mean_s * PS_PER_S)
    waiting = count if wait.fixed_s else round(count * wait.chance)
    record.wait_histogram[0] = record.wait_histogram.get(0, 0) + count - waiting
    each = wait.each_s
    points = min(levels, waiting)
    for k in range(points):
        many = (k + 1) * waiting // points - k * waiting // points
        index = get_bucket_index(
            round((wait.fixed_s - math.log(1 - (k + 0.5) / points) * each) * PS_PER_S)
        )
        record.wait_histogram[index] = record.wait_histogram.get(index, 0) + many


def _count_levels(record: ResourceRecord, waits_s: Floats, count: int) -> None:
    """Waits of which quantiles are known."""
    record.waits += count
    record.wait_sum_ps += round(count * float(waits_s.mean()) * PS_PER_S)
    for k, wait_s in enumerate(waits_s.tolist()):
        many = (k + 1) * count // len(waits_s) - k * count // len(waits_s)
        index = get_bucket_index(round(wait_s * PS_PER_S))
        record.wait_histogram[index] = record.wait_histogram.get(index, 0) + many
