"""Runs an event at a share of the load, and scales its failures back up.

Requests are independent until they wait for each other, so the same fraction of them fails at any
load below saturation. `failures/validity` tests whether that held. Such a run never passes a check.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from netsim.results.impact.harm import Harm
from netsim.results.impact.outcome import ClientImpact
from netsim.results.records.run_record import JobInterruption
from netsim.results.schema.place import Place
from netsim.scenario.call_graph import iter_endpoint_calls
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


def thin_limits(scenario: Scenario, share: float) -> Scenario:
    """Return a scenario with a share of the pools and rate limits that serve its requests."""
    values: dict[PathTuple, Any] = {}
    for name in list_request_workloads(scenario):
        policy = scenario.load[name].connection
        if policy.pool and not (policy.is_channel or policy.reuse_interval):
            size = max(round(share * policy.pool), min(policy.pool, MIN_POOL_SIZE))
            values["load", name, "connection"] = policy.replace(pool=size)
    limits = [(path, call.rate_limit) for path, _, call in iter_endpoint_calls(scenario)]
    external = [(("external", name), x.rate_limit) for name, x in scenario.external.items()]
    for path, limit in (*limits, *external):
        if limit:
            values[*path, "rate_limit", "rate"] = share * limit.rate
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


def scale_impact(
    impact: ClientImpact, full: Scenario, light: Scenario, share: float
) -> ClientImpact:
    """Return what an event costs at the full load, given its impact in a light run."""
    harms = {
        place: _scale_harm(harm, 1 / measure_share(full, light, place, share))
        for place, harm in impact.harms.items()
    }
    jobs = [_scale_jobs(each, 1 / share) for each in impact.interruptions.get("queue", ())]
    sessions = [
        each.scale_to(full.sessions[each.workload].sessions or 1)
        for each in impact.interruptions.get("session", ())
    ]
    scaled = {**impact.interruptions, "queue": jobs, "session": sessions}
    return impact._replace(harms=harms, interruptions=scaled)


def _scale_harm(harm: Harm, factor: float) -> Harm:
    """Scale what grows with the load. A kept connection of a call is found dead only once."""
    losses = [x if x.failure.is_per_connection else x.weigh(factor) for x in harm.losses]
    failed = sum(each.total for each in losses) if losses else factor * harm.failed
    return harm._replace(failed=failed, losses=losses, rate_per_s=factor * harm.rate_per_s)


def _scale_jobs(jobs: JobInterruption, factor: float) -> JobInterruption:
    if jobs.is_assumed:  # The consumer was taken to be full, whatever the load is.
        return jobs
    return replace(
        jobs, lost=round(factor * jobs.lost), redelivered=round(factor * jobs.redelivered)
    )
