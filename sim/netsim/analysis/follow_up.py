"""Decides the default checks that a run left open because it ended too soon.

A recovery or a rolling update may still be in progress at the end, and a backlog may or may not
level off. The same runs are then simulated for longer. The figures of the result, and the
scenario's own thresholds, still refer to the duration that the user asked for.
"""

from __future__ import annotations

from dataclasses import replace

from netsim.analysis.advice.advise import CompletedSimulation
from netsim.analysis.advice.trial_runner import is_cheap_to_repeat
from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.results.findings import convert_warnings_to_findings
from netsim.results.metrics.run_metrics import compute_run_metrics
from netsim.results.result import ResultData
from netsim.results.thresholds.judge import judge, select_reported
from netsim.simulation.runner.run import SimulationJob, simulate_replication_batch
from netsim.simulation.runner.threads import ThreadPool

LENGTH_FACTOR = 4


def follow_up(
    result: ResultData, completed: CompletedSimulation, pool: ThreadPool, first_run: int
) -> ResultData:
    """Return a result with the default checks of longer runs, if these decide its verdict.

    Nothing is simulated if that would take more than a few seconds.
    """
    # More time settles neither a confidence interval across runs nor doubts about a calibration.
    is_open = result.status == "inconclusive" and any(
        each.status != "pass" and each.implicit and each.value is None and each.text != "headroom"
        for each in result.thresholds
    )
    never_settles = any(fault.mtbf and not fault.for_ for fault in completed.scenario.faults)
    if never_settles or not (is_open and is_cheap_to_repeat(records := completed.records)):
        return result
    duration_ps = LENGTH_FACTOR * completed.scenario.duration
    length = {"duration": duration_ps, "warmup": completed.scenario.warmup_ps}
    model = replace(completed.model, scenario=completed.scenario.model_copy(update=length))
    job = SimulationJob(model, completed.engine, records[0].seed)
    runs = range(first_run - 1, first_run - 1 + len(records))
    longer = simulate_replication_batch(job, runs, pool, lambda: False)
    checks = [each for each in result.thresholds if not each.implicit]
    checks += (each for each in judge(compute_run_metrics(model, longer)) if each.implicit)
    note = message("run_warning.followed_up", duration_s=duration_ps / PS_PER_S)
    findings = [*result.findings, *convert_warnings_to_findings([note], model.scenario)]
    later = result.model_copy(update={"thresholds": select_reported(checks), "findings": findings})
    return result if later.status == "inconclusive" else later
