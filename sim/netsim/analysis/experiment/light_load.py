"""Runs an event at a share of the load, and scales its failures back up.

Only the failures of a cause that is declared `proportional` are scaled. The others keep their
count, and `failures/validity` has the row repeated if they matter, or if the full load could fill
something up. Such a run never passes a check.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from netsim.core.criteria import MAX_ERROR_RATE
from netsim.core.time_units import PS_PER_S
from netsim.results.impact.causes import Loss, list_losses
from netsim.results.impact.harm import Harm
from netsim.results.impact.history import History
from netsim.results.impact.outcome import ClientImpact, measure_client_impact
from netsim.results.impact.recovery import MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS
from netsim.results.records.accounts import BACKGROUND_KINDS
from netsim.results.records.run_record import JobInterruption, RunRecord
from netsim.results.schema.outcome import Outcome
from netsim.results.schema.place import Place
from netsim.scenario.load_factor import list_request_workloads
from netsim.scenario.problems import PathTuple
from netsim.scenario.replace import replace_values
from netsim.scenario.schema.root import Scenario

#: A pool keeps this many connections, so that they still reach several tasks and rarely run out.
MIN_POOL_SIZE = 8
#: Fewer sessions than this cost little, and would leave too many tasks without one.
MIN_SESSIONS = 200


def list_thinned_workloads(scenario: Scenario, share: float) -> list[str]:
    """Return the workloads that get a share. What a bulk transfer loses is not in its size."""
    sessions = scenario.sessions.items()
    many = [name for name, load in sessions if share * (load.sessions or 0) >= MIN_SESSIONS]
    return [*list_request_workloads(scenario), *many]


def thin_pools(scenario: Scenario, share: float) -> Scenario:
    """Return a scenario whose workloads have a share of their pools, as fewer clients would."""
    values: dict[PathTuple, Any] = {}
    for name in list_request_workloads(scenario):
        policy = scenario.load[name].connection
        if policy.pool and not (policy.is_channel or policy.reuse_interval):
            size = max(round(share * policy.pool), min(policy.pool, MIN_POOL_SIZE))
            values["load", name, "connection"] = policy.replace(pool=size)
    return replace_values(scenario, values)


def measure_share(full: Scenario, light: Scenario, place: Place, share: float) -> float:
    """Return the share of its work that a place has in a light run. Users come in whole numbers."""
    if place.kind == "session":
        return (light.sessions[place.name].sessions or 1) / (
            full.sessions[place.name].sessions or 1
        )
    if place.kind != "workload":
        return share
    load = full.load[place.name]
    if load.bulk:
        return 1.0
    return (light.load[place.name].users or 0) / load.users if load.users else share


def measure_scaled_impact(
    record: RunRecord, full: Scenario, light: Scenario, share: float
) -> ClientImpact:
    """Return what the event of a light run costs at the full load."""
    of_requests = [x for name in record.workloads for x in list_losses(record, name)]

    def scale(place: Place, harm: Harm) -> Harm:
        own_share = measure_share(full, light, place, share)
        if not all(each.failure.grows_with_load for each in harm.losses):
            history = History.from_record(record.workloads[place.name])
            harm = _shorten_outages(harm, history, own_share)
            harm = _use_up_dead_connections(harm, harm.losses, history.bucket_ps)
        elif of_requests and place.kind in BACKGROUND_KINDS and harm.problem:
            # Jobs and asynchronous calls have no record of causes. They share the requests' pools.
            history = History.from_record(next(iter(record.workloads.values())))
            if not harm.problem.is_final:
                harm = _use_up_dead_connections(harm, of_requests, history.bucket_ps)
        if record.outcomes[0].result is Outcome.RECOVERS:
            harm = _leave_faint_end_open(harm)
        return _scale_harm(harm, 1 / own_share)

    impact = measure_client_impact(record, 0, scale)
    jobs = [scale_jobs(each, 1 / share) for each in impact.interruptions.get("queue", ())]
    sessions = [
        each.scale_to(full.sessions[each.workload].sessions or 1)
        for each in impact.interruptions.get("session", ())
    ]
    scaled = {**impact.interruptions, "queue": jobs, "session": sessions}
    return impact._replace(interruptions=scaled)


def _shorten_outages(harm: Harm, history: History, share: float) -> Harm:
    """Return a harm in which unscaled failures weigh as little as among the full load."""
    own = sum(x.by_bucket * (1 if x.failure.grows_with_load else share) for x in harm.losses)
    start_ps = min((first_ps for first_ps, _ in harm.outages_ps), default=0)
    end_ps = len(history.demand) * history.bucket_ps
    outages_ps = history._replace(unserved=np.asarray(own)).list_outages_ps(start_ps, end_ps)
    outage_s = sum(last_ps - first_ps for first_ps, last_ps in outages_ps) / PS_PER_S
    return harm._replace(outages_ps=outages_ps, outage_s=outage_s)


def _use_up_dead_connections(harm: Harm, losses: Sequence[Loss], bucket_ps: int) -> Harm:
    """Return a harm without the last errors that the full load would long have put behind it.

    Each dead connection of a pool fails one call. Few requests take minutes to find them all.
    """
    last = -(MIN_TIME_TO_DECLARE_NOT_RECOVERED_PS // 2 // bucket_ps)
    late = [(x.failure.is_per_connection, float(x.by_bucket[last:].sum())) for x in losses]
    total = sum(count for _, count in late)
    kept = sum(count for is_used_up, count in late if not is_used_up) / total if total else 1.0
    final_error_rate = kept * (harm.final_error_rate or 0)
    has_ended = harm.is_ongoing and kept < 1 and final_error_rate < MAX_ERROR_RATE
    problem = None if has_ended else harm.problem
    return harm._replace(final_error_rate=final_error_rate, problem=problem)


def _leave_faint_end_open(harm: Harm) -> Harm:
    """Return a harm that is not ongoing, if its last requests were served.

    With few requests, the period that is judged reaches back into an outage that may have ended.
    """
    if not (harm.is_ongoing and harm.problem and not harm.problem.persists):
        return harm
    return harm._replace(problem=None, final_error_rate=0.0, may_go_on=True)


def _scale_harm(harm: Harm, factor: float) -> Harm:
    losses = [x.weigh(factor) if x.failure.grows_with_load else x for x in harm.losses]
    failed = sum(each.total for each in losses) if losses else factor * harm.failed
    return harm._replace(failed=failed, losses=losses, rate_per_s=factor * harm.rate_per_s)


def scale_jobs(jobs: JobInterruption, factor: float) -> JobInterruption:
    """Return the interruption of a multiple of the jobs."""
    if jobs.is_assumed:  # The consumer was taken to be full, whatever the load is.
        return jobs
    return replace(
        jobs, lost=round(factor * jobs.lost), redelivered=round(factor * jobs.redelivered)
    )
