"""Detects a retry storm: retries that keep a swarm overloaded after the trigger is gone.

This is a metastable failure (Bronson et al., HotOS 2021). Failures at the end of a run are blamed
on retries only if they disappear when the same run is repeated without retries.
"""

from __future__ import annotations

from netsim.analysis.experiment.evidence import Evidence
from netsim.analysis.experiment.improvement import is_removed
from netsim.analysis.experiment.runner import Runner
from netsim.analysis.recommend.harm import recommend
from netsim.analysis.recommend.proposals.callers import propose_no_retries
from netsim.analysis.recommend.proposals.shedding import has_passing_trigger
from netsim.core.cause import Cause, CauseCode
from netsim.core.messages import message
from netsim.results.records.columns import OutcomeColumn
from netsim.results.records.run_record import RunRecord
from netsim.results.schema.summary import Recommendation

#: The part of a run, at its end, in which requests must still fail.
RETRY_STORM_CHECK_FRACTION_OF_RUN = 0.1
MIN_RETRY_STORM_ERROR_RATE = 0.05


def may_have_retry_storm(known: Evidence) -> bool:
    """Return whether clients retry, and requests still fail long after a possible trigger."""
    scenario = known.scenario
    if _measure_final_error_rate(known.records[0]) < MIN_RETRY_STORM_ERROR_RATE:
        return False
    has_retries = next(propose_no_retries(scenario), None) is not None
    return has_retries and has_passing_trigger(scenario)


def find_retry_storm(
    runner: Runner, known: Evidence, workload: str | None
) -> tuple[Cause, Recommendation] | None:
    """Return the cause and the recommendation for a retry storm, or None if there is none."""
    if not may_have_retry_storm(known):
        return None
    error_rate = _measure_final_error_rate(known.records[0])
    for change in propose_no_retries(known.scenario):
        after = runner.decide(known.experiment.with_changes([change]))
        if not after.runs:
            continue
        if not is_removed(error_rate, _measure_final_error_rate(after.records[0])):
            continue
        clients = list(dict.fromkeys(str(path[1]) for path in change.values_by_key_path))
        text = message("impact.retry_storm", clients=clients, error_rate=error_rate)
        cause = Cause(code=CauseCode.RETRY_STORM, where=clients[0], message=text)
        return cause, recommend(runner, known, change, after, workload)
    return None


def _measure_final_error_rate(record: RunRecord) -> float:
    """Return the error rate in the final part of a run, for the workload where it is highest."""
    rates = [0.0]
    for workload in record.workloads.values():
        outcomes = workload.outcome_counts_by_start_slice
        final = outcomes[int(len(outcomes) * (1 - RETRY_STORM_CHECK_FRACTION_OF_RUN)) :].sum(axis=0)
        rates.append(float(final[OutcomeColumn.NOT_COMPLETED].sum() / max(1, final.sum())))
    return max(rates)
