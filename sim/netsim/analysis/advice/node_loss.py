"""What a dead node costs, where a scenario has no faults of its own: a node loses its power, once. One whose tasks would find no other place,
else the busiest."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from netsim.analysis.advice.remedies import call_time_outs
from netsim.analysis.advice.steady_state import steady
from netsim.core.old_formatting import duration, requests
from netsim.core.time_units import PS_PER_S
from netsim.network.limits.node_loss import find_irreplaceable_nodes
from netsim.results.metrics.failovers import compute_failover_metrics
from netsim.results.metrics.recovery import count_requests_and_responses, is_underserved
from netsim.results.records.resource_table import ResourceTable
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.fault_spec import FaultSpec

if TYPE_CHECKING:
    from netsim.network.model.entities import Model
    from netsim.results.records.run_record import RunRecord
    from netsim.scenario.schema.root import Scenario

#: When it dies, and for how long the rest is watched: managers miss its heartbeats for 10 to 15 s, and new tasks start after 5 s more.
DIES_S, WATCHED_S = 1, 25
#: More visits than so many times those of a replication, or than this in all, are too much to find out at once.
MAX_TIMES, MAX_VISITS = 3.0, 1e6
#: Where more than this share of all requests is lost, callers that wait for a dead task for ever hold what would serve the others.
MANY = 0.2


def lose_a_node(
    scenario: Scenario,
    model: Model,
    usual: RunRecord,
    replay: Callable[[Scenario], RunRecord | None],
) -> dict[str, Any] | None:
    """A row as in ``failovers``, with ``node``, ``text`` and ``remedy``. None where there is no swarm to lose a node of, where not
    everybody is served with all nodes either, or where it would take long. ``usual``: a replication without faults; ``replay`` simulates
    one with them, and variants of it whose calls alone differ."""
    total_ps = (DIES_S + WATCHED_S) * PS_PER_S
    visits = usual.visits * total_ps / max(1, usual.simulated_ps)
    if visits > max(MAX_TIMES * usual.visits, MAX_VISITS) or is_underserved(
        *count_requests_and_responses(usual)
    ):
        return None
    node = _worst(scenario, model, usual)
    if node is None:
        return None
    dies = FaultSpec.model_validate({"at": f"{DIES_S}s", "crash": node})
    spans = {"duration": total_ps, "warmup": min(scenario.warmup_ps, DIES_S * PS_PER_S)}
    lossy = steady(scenario).model_copy(update={**spans, "thresholds": (), "faults": (dies,)})
    row = _row(replay(lossy))
    if row is None:
        return None
    text, remedy = _text(node, row), None
    asked = (
        sum(int(one.fates.sum()) for one in usual.workloads.values()) / usual.duration_ps * total_ps
    )
    for change in call_time_outs(scenario) if row["lost"] > MANY * asked else ():
        better = _row(replay(replace_values(lossy, change.values)))
        if better is not None and better["lost"] < row["lost"] / 2:
            remedy = {"set": dict(change.words), "lost": better["lost"], "text": change.text}
            text += f"; {requests(better['lost'])} lost with {change.text}"
    return row | {"node": node, "text": text, "remedy": remedy}


def _row(record: RunRecord | None) -> dict[str, Any] | None:
    """Of the loss, as in ``failovers``."""
    if record is None:
        return None
    return {
        key: value for key, value in compute_failover_metrics([record])[0].items() if key != "views"
    }


def _worst(scenario: Scenario, model: Model, usual: RunRecord) -> str | None:
    """The node with the most to do of those that a service cannot do without, or else of all on which services run."""
    if scenario.planned or scenario.cluster_store is not None or len(model.nodes) < 2:
        return None
    busy = ResourceTable.of(usual.stations).busy_cores()
    hosts = find_irreplaceable_nodes(model) or {
        task.node.name for tasks in model.services.values() for task in tasks
    }
    return max(sorted(hosts), key=lambda name: busy.get(name, 0), default=None)


def _text(node: str, row: dict[str, Any]) -> str:
    lost, felt, whole = row["lost"], row["outage_s"]["value"], row["recovered_s"]["value"]
    cost = f"if {node} dies: {requests(lost)} lost" + (
        f" within {duration(felt)}" if lost and felt else ""
    )
    if row["outcome"] == "recovered" and whole is not None:
        return f"{cost}, all is whole again after {duration(whole)}"
    if row["outcome"] is None:
        return f"{cost}, {WATCHED_S} s later not all tasks run again"
    why = (row["cause"] or {}).get("text", "not all comes back")
    return (
        f"{cost}, {why}" if round(lost) else f"if {node} dies: {why}"
    )  # who waits for ever is not lost
