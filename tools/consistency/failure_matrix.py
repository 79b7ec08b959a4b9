"""The check that the rows of the failure matrix agree with long runs of the explicit events.

The explicit runs use another seed and another time of the event, always last `EXPLICIT_RUN_S`, and
crash every node, not one of each kind. An outcome is the worst of several runs, so there are at
least as many as the row has. The same runs without the event show which failures it did not cause.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from functools import lru_cache
from itertools import count, islice
from statistics import fmean
from typing import Any, NamedTuple

import netsim
from netsim.analysis.experiment.maintenance import merge_drains
from netsim.analysis.inputs.loading import loads
from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.core.time_units import PS_PER_S
from netsim.network.build import build_model
from netsim.network.model.fabric import group_nodes_by_zone
from netsim.results.impact.history import History
from netsim.results.impact.outcome import is_missed, measure_client_impact
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.metrics.run_metrics import compute_run_metrics
from netsim.results.schema.failure_matrix import FailureImpact
from netsim.results.thresholds.judge import judge
from netsim.simulation.controlplane.simulate import build_control_plane
from netsim.simulation.environment import PicosecondEnvironment
from netsim.simulation.run import simulate
from tools.consistency.case import Case
from tools.consistency.registry import Figure, Observation, consistency_check

SAME_OUTCOME = Figure("a row has the outcome of the explicit event", at_least=0.9)
SAME_END = Figure("errors continue in both or in neither", at_least=0.95)
HAS_CAUSE = Figure("a row with failed requests has a cause")
OVERLAPS = Figure("the intervals of a row and of the explicit event overlap", at_least=0.95)
FINDS_WORST = Figure("the worst row is the worst crash, or as bad", at_least=0.95)
EXPLICIT_RUNS, EXPLICIT_RUN_S, EXPLICIT_EVENT_AT_S, EXPLICIT_SEED = 3, 300, 20, 4711
EXPLICIT_DRAIN_STEP_S = 60


class ExplicitResult(NamedTuple):
    """The worst outcome of the explicit runs of one case, and the figures of each run."""

    outcome: str
    is_ongoing: bool
    errors_for_s: list[float]
    failed_requests: list[float]


def simulate_explicit(
    document: dict[str, Any], kind: str, name: str, *, as_leader: bool = False, runs: int = 0
) -> ExplicitResult:
    """Simulate the crash of a node, as the leader or not, or another kind of case.

    A drain gives each node a fixed time, where the matrix waits for its tasks.
    """
    event: dict[str, Any] = {"at": f"{EXPLICIT_EVENT_AT_S}s"}
    duration_s = EXPLICIT_RUN_S
    if kind in ("node", "zone"):
        events = {"faults": [event | {"crash": name}]}
    elif kind == "drain":
        commands = [
            (verb, node) for node in _list_nodes(document) for verb in ("drain", "activate")
        ]
        events = {
            "operations": [
                {"at": f"{EXPLICIT_EVENT_AT_S + k * EXPLICIT_DRAIN_STEP_S}s", verb: node}
                for k, (verb, node) in enumerate(commands)
            ]
        }
        duration_s += len(commands) * EXPLICIT_DRAIN_STEP_S
    else:
        image = document["services"][name].get("image", {}) | {"name": "v2"}
        events = {"operations": [event | {"update": {name: {"image": image}}}]}
    length = {"duration": f"{duration_s}s", "warmup": "5s"}
    scenario = loads(json.dumps(document | events | length))
    model = build_model(scenario)

    def has_role(index: int) -> bool:
        env = PicosecondEnvironment(-scenario.warmup_ps)
        leader = build_control_plane(model, EXPLICIT_SEED, index, env).swarm.raft.leader
        if kind == "zone":  # The leader is lost too, if it can be.
            nodes = [model.nodes[each] for each in group_nodes_by_zone(model)[name]]
            managers = [node.index for node in nodes if node.role == "manager"]
            return not managers or leader in managers
        return kind != "node" or (leader == model.nodes[name].index) == as_leader

    indexes = list(islice(filter(has_role, count()), max(runs, EXPLICIT_RUNS)))
    records = [simulate(scenario, model, EXPLICIT_SEED, index) for index in indexes]
    checks = [each for each in judge(compute_run_metrics(model, records)) if each.implicit]
    records = [merge_drains(each) if kind == "drain" else each for each in records]
    impacts = [measure_client_impact(record, 0) for record in records]
    failed = [impact.failed_requests for impact in impacts]
    reported = compute_failover_metrics(records)[0]
    control = json.dumps(document | length)
    caused = [
        n and max(0, n - _count_background_failures(control, index))
        for n, index in zip(failed, indexes, strict=True)
    ]
    is_harmless = fmean(caused) < 0.5 and not (reported.jobs or reported.sessions)
    is_harmless &= not any(each.delay_s for each in reported.harms)
    outcome = reported.outcome or "degraded"
    if outcome == "recovered" and any(map(is_missed, checks)):  # For example, jobs now pile up.
        outcome = "degraded"
    return ExplicitResult(
        "unaffected" if outcome == "recovered" and is_harmless else outcome,
        any(impact.problem and impact.problem.code == "unserved" for impact in impacts),
        [impact.outage_s or 0.0 for impact in impacts],
        failed,
    )


@lru_cache
def _count_background_failures(text: str, index: int) -> float:
    """Return the unserved requests of a run without the event, from the time of the event on."""
    scenario = loads(text)
    record = simulate(scenario, build_model(scenario), EXPLICIT_SEED, index)
    histories = map(History.from_record, record.workloads.values())
    since_ps = EXPLICIT_EVENT_AT_S * PS_PER_S
    return sum(each.count_demand_and_unserved(since_ps, None)[1] for each in histories)


def _list_nodes(document: dict[str, Any]) -> list[str]:
    groups = document["nodes"].items()
    return [f"{group}-{k}" for group, spec in groups for k in range(1, spec["count"] + 1)]


@consistency_check("failure-matrix")
def check_failure_matrix(case: Case) -> Iterator[Observation]:
    """Check each row of a scenario that passes without its own events and thresholds."""
    omitted = ("faults", "operations", "thresholds")
    document = {key: value for key, value in case.document.items() if key not in omitted}
    scenario = loads(json.dumps(document))
    is_constant = scenario.load == case.steady.load and not scenario.has_planned_events
    if not is_constant or netsim.run(scenario, effort="verdict").status != "pass":
        return
    rows = netsim.run(scenario, effort="verdict", failure_matrix=True).summary.failure_matrix
    managers = document["nodes"]["manager"]["count"]
    runs = {_list_crashes(row)[0]: _count_runs(row) for row in rows if row.kind == "node"}
    crashes = {
        (node, as_leader): simulate_explicit(
            document, "node", node, as_leader=as_leader, runs=runs.get((node, as_leader), 0)
        )
        for node in _list_nodes(document)
        for as_leader in ([False] if node.startswith("worker") else [True, False][:managers])
        if rows
    }
    rows = tuple(each for each in rows if each.method == "simulated")
    for row in (each for each in rows if each.outcome != "not_simulated"):
        if row.kind != "node":
            explicit = simulate_explicit(document, row.kind, row.target, runs=_count_runs(row))
            yield from _check_row(row, explicit)
        else:
            yield from _check_row(row, crashes[_list_crashes(row)[0]])
    if worst := next((row for row in rows if row.kind == "node"), None):
        crash, explicit = max(crashes.items(), key=lambda item: _get_severity(item[1]))
        is_same = crash in _list_crashes(worst)
        is_alike = _overlaps(worst.failed_requests, explicit.failed_requests)
        is_as_bad = worst.is_ongoing or (is_alike and not explicit.is_ongoing)
        figures = (
            f"{worst.target} {worst.outcome} {worst.failed_requests.value}: {crash} {explicit}"
        )
        yield FINDS_WORST.observe(is_same or is_as_bad, figures)


def _count_runs(row: FailureImpact) -> int:
    return len(row.failed_requests.samples)


def _list_crashes(row: FailureImpact) -> list[tuple[str, bool]]:
    is_leader = row.target == "leader"
    return [(name, is_leader) for name in (row.target, *row.equivalent)[is_leader:]]


def _get_severity(result: ExplicitResult) -> tuple[bool, float]:
    return result.is_ongoing, fmean(result.failed_requests)


def _check_row(row: FailureImpact, explicit: ExplicitResult) -> Iterator[Observation]:
    detail = f"{row.kind} {row.target} {row.outcome}: {explicit}"
    yield SAME_OUTCOME.observe(row.outcome == explicit.outcome, f"{detail} {row.cause}")
    yield SAME_END.observe(row.is_ongoing == explicit.is_ongoing, detail)
    yield HAS_CAUSE.observe((row.failed_requests.value or 0) < 0.5 or row.cause is not None, detail)
    if not (row.is_ongoing or explicit.is_ongoing):  # Else the figures depend on the run's length.
        for name in ("errors_for_s", "failed_requests"):
            estimate = getattr(row, name)
            overlaps = _overlaps(estimate, getattr(explicit, name))
            yield OVERLAPS.observe(overlaps, f"{name} {estimate.samples} of {detail}")


def _overlaps(estimate: Estimate, samples: list[float]) -> bool:
    other = estimate_mean(samples)
    return (other.low or 0) <= (estimate.high or 0) and (estimate.low or 0) <= (other.high or 0)
