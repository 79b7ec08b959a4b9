"""Compares the failure matrix of random swarms with long runs of explicit faults and updates.

The explicit runs use another seed and another time of the event, always last `EXPLICIT_RUN_S`, and
crash every node, not one of each kind. docs/validation.md has the results of:

    python -m tools.validate_failure_matrix 30
"""

from __future__ import annotations

import json
import random
import sys
from collections import Counter
from collections.abc import Iterator
from itertools import count, islice
from statistics import fmean
from typing import Any, NamedTuple

from netsim.analysis.advice.advise import CompletedSimulation
from netsim.analysis.failure_matrix.build import add_failure_matrix
from netsim.analysis.loading import loads
from netsim.core.stats.intervals import Estimate, estimate_mean
from netsim.network.build import build_model
from netsim.results.metrics.recovery import measure_client_impact
from netsim.results.schema.failure_matrix import MATRIX_OUTCOMES_WORST_FIRST, FailureImpact
from netsim.results.schema.summary import Summary
from netsim.simulation.controlplane.simulate import build_control_plane
from netsim.simulation.environment import PicosecondEnvironment
from netsim.simulation.run import simulate

EXPLICIT_RUNS, EXPLICIT_RUN_S, EXPLICIT_EVENT_AT_S, EXPLICIT_SEED = 3, 300, 20, 4711


class ExplicitResult(NamedTuple):
    """The worst outcome of the explicit runs of one case, and the figures of each run."""

    outcome: str
    is_ongoing: bool
    errors_for_s: list[float]
    failed_requests: list[float]


def generate_scenario(number: int) -> dict[str, Any]:
    """Return a small random swarm with a web service and, in most cases, a database."""
    pick = random.Random(number).choice
    managers, workers = pick([(1, 0), (1, 2), (3, 0), (3, 0), (3, 2), (3, 3)])
    web: dict[str, Any] = {
        "replicas": pick([1, 2, 2, 3]),
        "networks": ["app"],
        "ports": ["80:80"],
        "work": {"cpu": pick(["2ms", "10ms", "25ms"]), "workers": pick([2, 16])},
        "image": {"startup_time": pick(["0s", "0s", "8s"]), "shutdown_time": pick([None, "0s"])},
        "update_config": {"order": pick(["stop-first", "start-first"])},
    }
    web |= pick([{}, {"healthcheck": {"interval": "5s", "start_period": "20s"}}])
    if workers:
        web |= pick([{}, {"placement": {"constraints": ["node.role == worker"]}}])
    services = {"web": web}
    if pick([True, True, False]):
        web["calls"] = [{"to": "db", **pick([{}, {"timeout": "1s"}])}]
        pinned = {"placement": {"constraints": ["node.hostname == manager-1"]}}
        services["db"] = {"networks": ["app"], "work": {"cpu": "1ms"}} | pick(
            [{}, {"replicas": 2}, {"endpoint_mode": "dnsrr"}, pinned]
        )
    load = {"from": "outside", "to": "web:80", "response_size": "1KiB"}
    load |= pick([{"rate": "15/s"}, {"rate": "25/s"}, {"users": 10, "think_time": "500ms"}])
    load |= pick([{"timeout": "2s"}, {"timeout": "2s", "retries": 1}, {"timeout": "10s"}, {}])
    nodes = {"manager": {"count": managers, "role": "manager", "cores": 1}}
    return {
        "netsim": 1,
        "name": f"random-{number}",
        "duration": "20s",
        "nodes": nodes | ({"worker": {"count": workers, "cores": 1}} if workers else {}),
        "networks": {"app": {}},
        "services": services,
        "load": {"users": load | {"connection": pick([{"pool": 20}, {"pool": 20}, "new"])}},
    }


def simulate_matrix(document: dict[str, Any]) -> tuple[FailureImpact, ...]:
    """Return the failure matrix of a scenario, without the capacity search that precedes it."""
    scenario = loads(json.dumps(document))
    model = build_model(scenario)
    run = CompletedSimulation(scenario, model, [simulate(scenario, model, 1, 0)], "fast")
    return add_failure_matrix(Summary(), run, "quick", lambda: False, lambda _: None).failure_matrix


def simulate_explicit(
    document: dict[str, Any], kind: str, name: str, *, as_leader: bool = False
) -> ExplicitResult:
    """Simulate the crash of a node, as the leader or not, or the update of a service."""
    event: dict[str, Any] = {"at": f"{EXPLICIT_EVENT_AT_S}s"}
    if kind == "node":
        events = {"faults": [event | {"crash": name}]}
    else:
        image = document["services"][name].get("image", {}) | {"name": "v2"}
        events = {"operations": [event | {"update": {name: {"image": image}}}]}
    length = {"duration": f"{EXPLICIT_RUN_S}s", "warmup": "5s"}
    scenario = loads(json.dumps(document | events | length))
    model = build_model(scenario)

    def has_role(index: int) -> bool:
        env = PicosecondEnvironment(-scenario.warmup_ps)
        leader = build_control_plane(model, EXPLICIT_SEED, index, env).swarm.raft.leader
        return kind == "update" or (leader == model.nodes[name].index) == as_leader

    impacts = [
        measure_client_impact(simulate(scenario, model, EXPLICIT_SEED, index), 0)
        for index in islice(filter(has_role, count()), EXPLICIT_RUNS)
    ]
    failed = [impact.failed_requests for impact in impacts]
    states = (impact.outcome.state or "degraded" for impact in impacts)
    outcome = min(states, key=MATRIX_OUTCOMES_WORST_FIRST.index)
    return ExplicitResult(
        "unaffected" if outcome == "recovered" and fmean(failed) < 0.5 else outcome,
        any(impact.problem and impact.problem.code == "unserved" for impact in impacts),
        [sum(impact.outages_s or ()) for impact in impacts],
        failed,
    )


def check_scenario(number: int) -> Iterator[tuple[str, bool, str]]:
    """Yield the name of each check of one scenario, whether it held, and the figures behind it."""
    document = generate_scenario(number)
    rows = simulate_matrix(document)
    yield "matrix is simulated", bool(rows), ""
    managers = document["nodes"]["manager"]["count"]
    crashes = {
        (f"{group}-{k}", as_leader): simulate_explicit(
            document, "node", f"{group}-{k}", as_leader=as_leader
        )
        for group, spec in document["nodes"].items()
        for k in range(1, spec["count"] + 1)
        for as_leader in ([False] if group == "worker" else [True, False][:managers])
        if rows
    }
    for row in rows:
        if row.kind == "update":
            yield from _check_row(row, simulate_explicit(document, "update", row.target))
        else:
            yield from _check_row(row, crashes[_list_crashes(row)[0]])
    if worst := next((row for row in rows if row.kind == "node"), None):
        crash, explicit = max(crashes.items(), key=lambda item: _get_severity(item[1]))
        is_same = crash in _list_crashes(worst)
        is_as_bad = explicit.outcome == worst.outcome and (
            worst.is_ongoing or _overlaps(worst.failed_requests, explicit.failed_requests)
        )
        figures = (
            f"{worst.target} {worst.outcome} {worst.failed_requests.value}: {crash} {explicit}"
        )
        yield "worst row is the worst node", is_same, figures
        yield "worst row is the worst node, or as bad", is_same or is_as_bad, figures


def _list_crashes(row: FailureImpact) -> list[tuple[str, bool]]:
    is_leader = row.target == "leader"
    return [(name, is_leader) for name in (row.target, *row.equivalent)[is_leader:]]


def _get_severity(result: ExplicitResult) -> tuple[int, bool, float]:
    rank = [*MATRIX_OUTCOMES_WORST_FIRST].index(result.outcome)  # type: ignore[arg-type]
    return -rank, result.is_ongoing, fmean(result.failed_requests)


def _check_row(row: FailureImpact, explicit: ExplicitResult) -> Iterator[tuple[str, bool, str]]:
    case = f"{row.kind} {row.target}"
    yield "same outcome", row.outcome == explicit.outcome, f"{case} {row.outcome}: {explicit}"
    yield "errors continue in both or neither", row.is_ongoing == explicit.is_ongoing, case
    yield "has a cause", row.outcome == "unaffected" or row.cause is not None, case
    if row.is_ongoing or explicit.is_ongoing:  # The figures depend on the length of the run.
        return
    for name in ("errors_for_s", "failed_requests"):
        estimate, samples = getattr(row, name), getattr(explicit, name)
        figures = f"{case} {estimate.samples} ({estimate.low:.3g}-{estimate.high:.3g}): {samples}"
        yield f"{name}: intervals overlap", _overlaps(estimate, samples), figures
        is_inside = estimate.low <= fmean(samples) <= estimate.high
        yield f"{name}: explicit mean is in the row's interval", is_inside, figures
        if (first := estimate.samples[0]) and row.failed_requests.samples[0] >= 20:
            is_close = first / 3 <= fmean(samples) <= first * 3
            yield f"{name}: one run is within a factor of 3", is_close, figures


def _overlaps(estimate: Estimate, samples: list[float]) -> bool:
    other = estimate_mean(samples)
    return (other.low or 0) <= (estimate.high or 0) and (estimate.low or 0) <= (other.high or 0)


def main() -> None:
    """Print each disagreement, and then how often each check held."""
    held, total = Counter[str](), Counter[str]()
    for number in range(int(sys.argv[1])):
        for name, is_held, figures in check_scenario(number):
            held[name] += is_held
            total[name] += 1
            if not is_held:
                print(f"scenario {number}: NOT {name}: {figures}", flush=True)
    for name in total:
        print(f"{held[name]:4} of {total[name]:4}  {name}")


if __name__ == "__main__":
    main()
