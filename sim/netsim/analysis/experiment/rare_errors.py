"""An error limit needs enough requests.

If none of n requests fails, the error rate is below 3 / n with 95% confidence (Hanley and
Lippman-Hand, JAMA 249, 1983). An interval over the runs is 0 to 0, however few requests they have.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import replace

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.run_length import may_fail_in_bursts
from netsim.core.messages import message
from netsim.results.schema.thresholds import ThresholdResult
from netsim.scenario.thresholds import parse_thresholds
from netsim.simulation.runner.work import measure_run

RULE_OF_THREE = 3
#: This share of the requests is enough, because their number varies by chance.
ENOUGH_SHARE = 0.9
#: Each run is kept in memory, and listed in the result.
MAX_RUNS = 200


def _iter_unproven(evidence: Evidence) -> Iterator[tuple[ThresholdResult, int]]:
    """Yield each error limit that passes with too few requests, and their number."""
    workloads = evidence.workloads
    checks = {check.text: check for check in evidence.checks if check.status == "pass"}
    for each in parse_thresholds(evidence.scenario):
        if each.limits_error_rate and each.text in checks and not each.relative:
            counts = (workloads[name].sent for name in each.filter_matching_names(workloads))
            sent = min(filter(None, counts), default=0)
            if 0 < sent * each.limit < RULE_OF_THREE and each.op in ("<", "<="):
                yield checks[each.text], sent


def count_runs_for_error_limits(evidence: Evidence, max_work_s: float) -> int:
    """Return the runs that have enough requests for every error limit, or that some work buys."""
    factors = [RULE_OF_THREE / (check.limit * sent) for check, sent in _iter_unproven(evidence)]
    if not factors or not evidence.metrics:
        return evidence.runs
    affordable = max_work_s / measure_run(evidence.metrics.model, evidence.records[0]).work_s
    return min(math.ceil(max(factors) * evidence.runs), int(affordable), MAX_RUNS)


def bound_error_rates(evidence: Evidence) -> Evidence:
    """Return evidence whose unproven error limits give the bound that was shown.

    They are inconclusive only if a request came close to a timeout.
    """
    bounded = {}
    for check, sent in _iter_unproven(evidence):
        if sent * check.limit >= ENOUGH_SHARE * RULE_OF_THREE:
            continue
        is_near = any(may_fail_in_bursts(evidence.scenario, each) for each in evidence.records)
        update = {
            "high": min(1.0, (check.value or 0) + RULE_OF_THREE / sent),
            "status": "inconclusive" if is_near else "pass",
            "reason": message("threshold_reason.few_requests", sent=sent, is_near=is_near),
        }
        bounded[check.text] = check.model_copy(update=update)
    if not bounded:
        return evidence
    return replace(evidence, checks=[bounded.get(each.text, each) for each in evidence.checks])
