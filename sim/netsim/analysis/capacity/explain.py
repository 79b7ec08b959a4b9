"""What the evidence at one load says about its failure, and about the max load."""

from __future__ import annotations

from collections import Counter
from functools import partial

from netsim.analysis.capacity.trial import get_trial
from netsim.analysis.experiment.evidence import Evidence, explain_check
from netsim.core.criteria import MAX_ERROR_RATE
from netsim.core.messages import Message, message
from netsim.network.limits import connections, dns, egress, max_connections
from netsim.network.limits.base import LimitCheckFunction
from netsim.results.schema.place import Place
from netsim.results.schema.thresholds import USERS_CAPACITY_CHECK, ThresholdResult

# Above this utilization, latency is mostly queueing, so it predicts when a threshold will fail.
QUEUEING_ONSET_UTILIZATION = 0.6
# The hard limits that can explain an error. Utilization does not show them.
HARD_LIMITS_THAT_EXPLAIN_REQUEST_ERROR: dict[str, tuple[LimitCheckFunction, ...]] = {
    "ports_exhausted": (connections.check_ephemeral_port_exhaustion,),
    "snat_exhausted": (
        connections.check_masquerade_port_exhaustion,
        connections.check_snat_port_exhaustion,
        egress.check_gateway_ports,
    ),
    "dns": (dns.check_concurrent_dns_query_limit,),
    "refused": (partial(max_connections.enforced_connection_limits, are_pools_full=True),),
}


def explain_failure(evidence: Evidence, check: ThresholdResult | None = None) -> Message | None:
    """Return why a load missed a check, by default its worst, or None if that is unknown."""
    check = check or evidence.worst_check
    if check is None or evidence.metrics is None or not evidence.workloads:
        return evidence.reason
    trial = get_trial(evidence) if check.text == USERS_CAPACITY_CHECK else None
    if trial and trial.busiest_resource:
        return message("overload.saturated", resource=trial.busiest_resource.description)
    name, worst = max(evidence.workloads.items(), key=lambda item: item[1].error_rate.value or 0.0)
    if not worst.errors or worst.failed < MAX_ERROR_RATE * worst.sent:
        return explain_check(check) or message("overload.threshold", threshold=check.text)
    errors = [error for error, _ in Counter(worst.errors).most_common(2)]
    exceeded = [
        limit
        for rule in HARD_LIMITS_THAT_EXPLAIN_REQUEST_ERROR.get(errors[0], ())
        for limit in rule(evidence.metrics.model)
        if limit.max and limit.used > limit.max
    ]
    if not exceeded:
        return message("overload.errors", workload=name, errors=errors)
    limit = max(exceeded, key=lambda limit: limit.used / (limit.max or 1))
    return message(
        "overload.hard_limit",
        workload=name,
        errors=errors,
        limit=limit.title,
        where=limit.where,
        used=limit.used,
        maximum=limit.max,
    )


def list_failing_workloads(evidence: Evidence) -> list[str]:
    """Return the workloads that have a failed check."""
    failed = evidence.missed
    return [
        name
        for name in evidence.workloads
        if any(c.place == Place("workload", name) for c in failed)
    ]


def predict_capacity(evidence: Evidence) -> float | None:
    """Extrapolate the max load from some evidence, as a multiple of the current load.

    An overloaded system serves as much as it can. In any other, utilization grows in proportion
    to the load, and latency as 1 / (1 - utilization). Returns None if neither law applies.
    """
    factor = evidence.experiment.load_factor
    if (trial := get_trial(evidence)) is None:
        return None
    utilization = trial.max_utilization
    is_queueing = utilization > QUEUEING_ONSET_UTILIZATION
    if evidence.point_status == "fail":
        served = trial.lowest_throughput_to_offered_load_ratio
        return factor * min(1.0, served) if is_queueing else None
    margins = (each.margin for each in evidence.checks if each.margin and each.unit == "s")
    margin = max(0.0, min(margins, default=1.0)) if is_queueing else 1.0
    highest = 1 - (1 - margin) * (1 - utilization)
    return factor * highest / utilization if 0 < utilization < 1 else None
