"""The check that an answer with the light runs of a large swarm finds the worst failure.

Every event of a small swarm is written out as a fault or as operations, without any merging, and
its failures are counted for 30 minutes. The answer has no budget for rows at the full load.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from itertools import count
from typing import NamedTuple
from unittest.mock import patch

from netsim.analysis.experiment.allowances import load_allowances
from netsim.analysis.inputs.loading import loads
from netsim.analysis.run import run
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.model.fabric import group_nodes_by_zone
from netsim.report.presentation.matrix_figures import format_error_duration
from netsim.results.impact.history import History
from netsim.results.records.accounts import BACKGROUND_KINDS
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.schema.summary import Summary
from netsim.simulation.controlplane.managers.raft import draw_first_leader
from netsim.simulation.controlplane.random_streams import SwarmRandomStreams
from netsim.simulation.run import simulate
from tools.consistency.case import Case
from tools.consistency.mixed_swarms import generate_mixed_swarm
from tools.consistency.registry import Figure, Observation, consistency_check, measure_factor
from tools.consistency.scenarios import Keys

FINDS_WORST = Figure("the first row loses two thirds of what the worst event does", at_least=0.9)
ALL_ROWS = Figure("every row has a figure")
NO_FALSE_RECOVERY = Figure("a lasting outage does not read as recovering", at_least=0.95)
LASTS = Figure('a row that reads "until fixed" still fails after 30 minutes', at_least=0.95)
COUNTS_DOWNTIME = Figure("the downtime is at least two thirds of that of all events", at_least=0.8)

EVENT_AT_S, HORIZON_S = 10, 1800
#: A run is counted only up to this time if nothing fails in its last minute.
FIRST_LOOK_S, LAST_MINUTE_S = 200, 60
#: Each node is drained for this long, and the next one a little after it is active again.
DRAIN_S, DRAIN_PAUSE_S = 61, 2
S_PER_YEAR = 365 * 86_400


class Event(NamedTuple):
    """A kind of row, its node, zone or service, and whether the Raft leader is lost."""

    kind: str
    name: str
    has_leader: bool = False


class Loss(NamedTuple):
    """What an event costs within `HORIZON_S`, and whether work still fails after some minutes."""

    failed: float
    failed_requests: float
    is_lasting: bool
    fails_at_end: bool


def list_events(document: Keys) -> list[Event]:
    """Return every crash, update and drain of a generated swarm."""
    model = build_model(loads(json.dumps(document)))
    events = [Event("node", name) for name in model.nodes]
    events += [Event("node", "manager-1", has_leader=True), Event("drain", "all")]
    for zone in group_nodes_by_zone(model):
        events += [Event("zone", zone), Event("zone", zone, has_leader=True)]
    return events + [Event("update", name) for name in model.services]


def _write_out(document: Keys, event: Event) -> tuple[Keys, int]:
    """Return the keys of an event, and the seconds from its first command to its last."""
    at = {"at": f"{EVENT_AT_S}s"}
    if event.kind == "update":
        image = document["services"][event.name].get("image", {}) | {"name": "next"}
        return {"operations": [at | {"update": {event.name: {"image": image}}}]}, 0
    if event.kind != "drain":
        return {"faults": [at | {"crash": event.name}]}, 0
    operations = []
    time_s = EVENT_AT_S
    for number in range(1, document["nodes"]["worker"]["count"] + 1):
        operations.append({"at": f"{time_s}s", "drain": f"worker-{number}"})
        operations.append({"at": f"{time_s + DRAIN_S}s", "activate": f"worker-{number}"})
        time_s += DRAIN_S + DRAIN_PAUSE_S
    return {"operations": operations}, time_s


def measure_loss(document: Keys, event: Event) -> Loss:
    """Simulate an event in a plain run, and count what its clients lose."""
    keys, steps_s = _write_out(document, event)
    is_lasting = False
    for duration_s in (steps_s + FIRST_LOOK_S, EVENT_AT_S + HORIZON_S):
        record = _simulate(document | keys | {"duration": f"{duration_s}s"}, event)
        last_ps = (duration_s - LAST_MINUTE_S) * PS_PER_S
        fails_at_end = sum(_count_failures(record, last_ps)) > 0
        is_lasting |= fails_at_end
        if not fails_at_end:
            break
    requests, others = _count_failures(record, 0)
    return Loss(requests + others, requests, is_lasting, fails_at_end)


def _simulate(document: Keys, event: Event) -> RunRecord:
    scenario = loads(json.dumps(document | {"warmup": "2s"}))
    model = build_model(scenario)
    lost = group_nodes_by_zone(model).get(event.name, [event.name])
    managers = [name for name, node in model.nodes.items() if node.role == "manager"]
    for index in count():
        leader = draw_first_leader(SwarmRandomStreams(scenario.seed, index), managers)
        if (leader in lost) == event.has_leader:
            break
    return simulate(scenario, model, scenario.seed, index)


def _count_failures(record: RunRecord, since_ps: int) -> tuple[float, float]:
    """Return the unserved requests from a time on, and the failed jobs and asynchronous calls."""
    requests = [History.from_record(each) for each in record.workloads.values()]
    accounts = (x for place, x in record.accounts.items() if place.kind in BACKGROUND_KINDS)
    others = [History.from_account(each) for each in accounts]

    def add_up(histories: list[History]) -> float:
        return sum(each.count_demand_and_unserved(since_ps, None)[1] for each in histories)

    return add_up(requests), add_up(others)


def answer_as_large(document: Keys) -> Summary:
    """Return the default answer without recommendations, with the light rows of a large swarm."""
    with patch.dict(vars(load_allowances()), rows_s=0):
        return run(loads(json.dumps(document)), tries_changes=False).summary


def _identify(row: FailureImpact) -> Event:
    is_leader = row.kind == "node" and row.has_leader
    return Event(row.kind, "manager-1" if is_leader else row.target, row.has_leader)


def compare_with_all_events(
    document: Keys, summary: Summary, losses: dict[Event, Loss]
) -> Iterator[Observation]:
    """Compare the matrix and the availability of an answer with the loss of every event."""
    rows = summary.failure_matrix
    worst = max(losses, key=lambda event: losses[event].failed)
    first = _identify(rows[0])
    detail = f"{first} loses {losses[first].failed:.0f}, {worst} {losses[worst].failed:.0f}"
    yield FINDS_WORST.observe(3 * losses[first].failed >= 2 * losses[worst].failed, detail)
    yield ALL_ROWS.observe(not summary.failure_matrix_skipped, summary.failure_matrix_skipped)
    for row in (x for x in rows if not x.unlucky):  # The long runs have the typical placement.
        event = _identify(row)
        detail = f"{event}: {row.method} {row.result}, {losses[event]}"
        if losses[event].is_lasting:
            yield NO_FALSE_RECOVERY.observe(not row.has_recovered, detail)
        if format_error_duration(row).value == "until fixed":
            yield LASTS.observe(losses[event].fails_at_end, detail)
    if summary.availability:
        stated_s = (1 - summary.availability["users"].high) * S_PER_YEAR
        if summary.availability["users"].value is not None:
            stated_s = (1 - summary.availability["users"].value) * S_PER_YEAR
        true_s = _add_up_downtime_s(document, losses)
        detail = f"{stated_s:.0f} of {true_s:.0f}"
        factor = measure_factor(stated_s, true_s)
        yield COUNTS_DOWNTIME.observe(3 * stated_s >= 2 * true_s, detail, factor)


def _add_up_downtime_s(document: Keys, losses: dict[Event, Loss]) -> float:
    """Return the downtime in a year. Each event is repaired after `HORIZON_S`."""
    scenario = loads(json.dumps(document))
    rates = scenario.availability.rates
    rps = scenario.load["users"].rate.peak_per_s
    total_s = 0.0
    for event, loss in losses.items():
        if event.kind not in rates:
            continue
        per_year = S_PER_YEAR * PS_PER_S / rates[event.kind].period_ps
        if event.name.startswith("manager") and not event.has_leader:
            per_year *= 2 / 3  # One of the three is the leader, whose crash is a separate event.
        total_s += per_year * loss.failed_requests / rps
    return total_s


@consistency_check("worst-failure")
def check_worst_failure(case: Case) -> Iterator[Observation]:
    """Check the answer for a generated swarm against a long run of each of its events."""
    document = case.draw_scenario(generate_mixed_swarm)
    losses = {event: measure_loss(document, event) for event in list_events(document)}
    yield from compare_with_all_events(document, answer_as_large(document), losses)
