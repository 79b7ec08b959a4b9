"""Explains the requests that fail while a replica set changes its primary, and proposes a fix."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from netsim.analysis.advice.change import ScenarioChange
from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import Message, message
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.failovers import FailoverMetrics
from netsim.scenario.call_graph import iter_clients
from netsim.scenario.problems import format_key_path
from netsim.scenario.replica_sets import apply_replica_set_preset, identify_replica_set_software
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import get_replica_set_name

#: Clients that fail for this much longer than the election still wait for the old primary.
MAX_ERRORS_AFTER_PROMOTION_S = 10


def explain_errors_by_primary_election(
    scenario: Scenario, event: FailoverMetrics, records: Sequence[RunRecord]
) -> Cause | None:
    """Return the election of a new primary as the cause of an event's failed requests.

    Return None if the event led to no promotion in a replica set that has clients.
    """
    promoted_s = event.promoted_s and event.promoted_s.value
    callers = {
        get_replica_set_name(client.to): source for _, source, client in iter_clients(scenario)
    }
    promoted = (
        str(detail.params["replica_set"])
        for entry in records[0].timeline
        if entry["what"] == "promoted"
        and float(str(entry["t_s"])) >= event.at_s
        and isinstance(detail := entry["detail"], Message)
    )
    name = next(filter(callers.__contains__, promoted), None)
    if not promoted_s or name is None or not event.failed_requests:
        return None
    # Rounded, so that events which differ only by noise share one cause.
    rounded_s = float(f"{promoted_s:.2g}")
    recovered_s = max(promoted_s, event.gossip_removed_s.value or 0.0)
    if (event.outage_s.value or 0.0) > recovered_s + MAX_ERRORS_AFTER_PROMOTION_S:
        text = message(
            "impact.old_primary", caller=callers[name], replica_set=name, promoted_s=rounded_s
        )
        return Cause(code=CauseCode.DEAD_CONNECTION, where="calls", message=text)
    return Cause(
        code=CauseCode.FAILOVER,
        where=name,
        message=message("impact.failover", replica_set=name, promoted_s=rounded_s),
    )


def propose_faster_failover(scenario: Scenario, where: str) -> Iterator[ScenarioChange]:
    """Propose the timing settings with which the replica set `where` elects a primary sooner."""
    spec = scenario.replica_sets[where]
    fix = identify_replica_set_software(spec).facts.get("faster_failover")
    if fix is None:
        return
    options = {key: str(value) for key, value in fix["options"].items()}
    changed = spec.model_copy(update={"software_options": spec.software_options | options})
    faster, path = apply_replica_set_preset(changed), ("replica_sets", where)
    if faster.failover and spec.failover and faster.failover.mean < spec.failover.mean:
        yield ScenarioChange(
            {path: faster},
            {format_key_path((*path, "software_options", k)): v for k, v in options.items()},
            (message("change.faster_failover", replica_set=where, settings=fix["settings"]),),
            (message("change.false_failovers"),),
        )
