"""Measures the state that a node failure or update leaves behind, so that it can be judged.

A run is repeated with the event and the recovery inside its warm-up. The measured period then has
the placement that Swarm chose, and whatever connections, caches and backlogs the clients kept.
"""

from __future__ import annotations

from dataclasses import replace

from netsim.analysis.advice.trial_runner import TrialRunner
from netsim.analysis.experiment.run_length import estimate_settling_ps
from netsim.analysis.failure_matrix.observation import FailureCaseRun
from netsim.results.metrics.recovery import get_fault_and_next_fault_times_ps
from netsim.results.records.run_record import RunRecord
from netsim.scenario.schema.root import Scenario


def count_open_async_calls(run: FailureCaseRun) -> int:
    """Return the calls at the end of a run that no request waits for, and so hang unnoticed."""
    accounts = run.record.accounts.items()
    return sum(int(each.in_progress[-1]) for place, each in accounts if place.kind == "async_call")


def build_aftermath_scenario(scenario: Scenario, run: FailureCaseRun) -> Scenario:
    """Return a scenario whose warm-up is all of `run`, followed by the usual warm-up."""
    shift_ps = run.record.duration_ps + max(scenario.warmup_ps, estimate_settling_ps(scenario))
    at_ps, _ = get_fault_and_next_fault_times_ps(run.record, 0)
    variant = run.case.add_to(scenario, at_ps - shift_ps)
    return variant.model_copy(update={"warmup": run.scenario.warmup_ps + shift_ps})


def simulate_aftermath(
    runner: TrialRunner, scenario: Scenario, run: FailureCaseRun
) -> RunRecord | None:
    """Simulate the time that follows `run`, for the duration of `scenario`.

    Returns:
        A record without the event, which can be judged like any run of `scenario`. None if the
        simulation was interrupted.
    """
    variant = build_aftermath_scenario(scenario, run)
    record = runner.simulate(variant, "fast", run.record.replication)
    if record is None:
        return None
    verb = run.case.label.partition(" ")[0]
    others = [i for i, event in enumerate(record.failovers) if event["kind"] != verb]
    if not any(x["what"] == "unhealthy" and float(str(x["t_s"])) >= 0 for x in record.timeline):
        for tasks in (each.tasks for each in record.endpoints.values()):  # They count the warm-up.
            tasks.update({name: task._replace(unhealthy_count=0) for name, task in tasks.items()})
    return replace(
        record.with_events(others),
        job_interruptions=[each for each in record.job_interruptions if each.at_ps >= 0],
        sessions={
            name: replace(each, outages_ps=each.outages_ps[each.outages_ps[:, 2] >= 0])
            for name, each in record.sessions.items()
        },
    )
