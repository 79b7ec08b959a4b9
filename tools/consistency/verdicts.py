"""The checks that a verdict holds up in a long run, and that the commands agree on it."""

from __future__ import annotations

import math
from collections.abc import Iterator

import netsim
from tools.consistency.case import Case
from tools.consistency.leaks import find_leaks
from tools.consistency.long_run import (
    describe_unmet,
    is_clear_failure,
    is_count,
    iter_failures_in_counts,
    run_longer,
    run_plain,
)
from tools.consistency.registry import Figure, Observation, consistency_check
from tools.consistency.scenarios import generate_impatient_scenario

DECIDED = Figure("the verdict is not inconclusive", at_least=0.9)
PASS_HOLDS = Figure("a PASS does not clearly fail in a long run")
SWEEP_AGREES = Figure("sweep does not contradict run")
PLAN_AGREES = Figure("plan does not contradict run")
FAIL_STAYS = Figure("a threshold on another metric does not turn FAIL into PASS")
SAME_VERDICT = Figure("the verdict is the same after the recommendations and the failure matrix")
NO_LEAK = Figure("no worker or connection is leaked")
#: The default precision takes minutes, and the check asks only on which side the load is.
COARSE_SEARCH = netsim.SearchOptions(tolerance=0.5, max_runs=3)
#: Thresholds for a workload that any run meets.
LOOSE_LIMITS = {
    "latency.p50": "< 24h",
    "failed": "< 1000000",
    "outage": "< 24h",
    "errors": "<= 100%",
}


@consistency_check("verdict", takes_any_scenario=True)
def check_verdict(case: Case) -> Iterator[Observation]:
    """Check that `run` decides, and that its PASS holds with other seeds and for longer."""
    status = case.result.status
    unmet = describe_unmet(case.result.thresholds)
    yield DECIDED.observe(status != "inconclusive", unmet, size=len(unmet))
    if status != "pass":
        return
    long = run_longer(case.scenario, sum(case.demand.rps_by_workload.values()))
    checks = [c for c in long.thresholds if c.implicit or (case.is_steady and not is_count(c))]
    if len(checks) < len(long.thresholds):  # The others would change meaning with the duration.
        checks += run_plain(case.scenario).thresholds
    failures = describe_unmet(list(filter(is_clear_failure, checks)))
    failures += iter_failures_in_counts(long, is_steady=case.is_steady)
    yield PASS_HOLDS.observe(not failures, failures)


@consistency_check("sweep", takes_any_scenario=True)
def check_sweep(case: Case) -> Iterator[Observation]:
    """Compare `run` with a sweep whose only point is the same scenario."""
    vary = {"outside.clients": [case.scenario.outside.clients]}
    file = case.write("sweep.yaml", {"sweep": {"scenario": case.file.name, "vary": vary}})
    (point,) = netsim.sweep(file, cache=False).points
    agrees = point.status == "ok" and {point.result, case.result.status} != {"pass", "fail"}
    yield SWEEP_AGREES.observe(agrees, f"{point.result or point.status}, run {case.result.status}")


@consistency_check("plan", takes_any_scenario=True)
def check_plan(case: Case) -> Iterator[Observation]:
    """Compare `run` in the steady state with the side of the max load that `plan` puts it on."""
    run = case.result if case.is_steady else netsim.run(case.steady, effort="verdict")
    plan = netsim.plan(case.file, max_load="users", search=COARSE_SEARCH)
    current = plan.summary.current or 0
    low = plan.summary.low or 0
    high = plan.summary.high
    if run.status == "pass" and not case.is_steady and current > (high or math.inf):
        # By default, the capacity search can overturn a pass. It is skipped above to save time.
        run = netsim.run(case.steady, failure_matrix=False)
    if run.status == "pass":
        # Users who saturate a resource are still served. `run` passes them with a warning.
        is_warned = (
            bool(case.steady.load["users"].users) and run.summary.load_status == "overloaded"
        )
        agrees = plan.status != "impossible" and (is_warned or current <= (high or math.inf))
    else:  # More load can meet a threshold on throughput.
        failed = [c for c in run.thresholds if c.status == "fail" and "throughput" not in c.metric]
        agrees = not failed or low < current
    unmet = describe_unmet(run.thresholds)
    yield PLAN_AGREES.observe(agrees, f"{plan.status} {plan.summary}, run {run.status} {unmet}")


@consistency_check("added-threshold", takes_any_scenario=True)
def check_added_threshold(case: Case) -> Iterator[Observation]:
    """Add loose thresholds on metrics that did not fail to a scenario that fails."""
    if case.result.status == "fail":
        failed = {c.metric or c.text for c in case.result.thresholds if c.status == "fail"}
        # The check on a lasting peak fails through another one, which its reason names.
        peaks = (c.reason for c in case.result.thresholds if c.text == "peak" and c.reason)
        failed |= {str(each.params["threshold"]).split()[0] for each in peaks}
        added = [
            f"{name}.{metric} {limit}"
            for name in case.scenario.load
            for metric, limit in LOOSE_LIMITS.items()
            if f"{name}.{metric}" not in failed
        ]
        thresholds = [*case.document.get("thresholds", ()), *added]
        file = case.write("added.yaml", case.document | {"thresholds": thresholds})
        status = netsim.run(file, effort="verdict").status
        if status == "pass":  # The capacity search can only add failures, so it is rarely needed.
            status = netsim.run(file, failure_matrix=False).status
        yield FAIL_STAYS.observe(status != "pass", f"{sorted(failed)} with {added}")


@consistency_check("full-run", takes_any_scenario=True)
def check_full_run(case: Case) -> Iterator[Observation]:
    """Run the steps that the other checks skip, and write the report."""
    result = netsim.run(case.file)
    result.save(case.folder / "out")
    yield SAME_VERDICT.observe(result.status == case.result.status, result.status)


@consistency_check("robustness", takes_any_scenario=True)
def check_robustness(case: Case) -> Iterator[Observation]:
    """Simulate, write a result and look for leaks. The schedule notices hangs and errors."""
    run_plain(case.scenario, runs=1).to_json()
    leaks = find_leaks(case.scenario)
    yield NO_LEAK.observe(not leaks, leaks)


@consistency_check("abandoned-calls", takes_any_scenario=True)
def check_abandoned_calls(case: Case) -> Iterator[Observation]:
    """Look for leaks in a scenario whose clients give up early, wherever their calls wait."""
    case.draw_scenario(lambda seed: generate_impatient_scenario(seed) | {"seed": seed})
    leaks = find_leaks(case.scenario)
    yield NO_LEAK.observe(not leaks, leaks)
