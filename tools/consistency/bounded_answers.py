"""The checks that a large swarm with many features gets its whole answer, at a bounded cost.

The budget limits counted work. CPU times depend on the machine, and are compared only in pairs.
"""

from __future__ import annotations

import json
import time
from collections.abc import Iterator

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.harm_levels import HarmLevel
from netsim.results.result import ResultData
from tools.consistency.case import Case
from tools.consistency.large_failover import LARGE_CPU_LIMIT_S
from tools.consistency.large_swarms import Keys, generate_swarm
from tools.consistency.long_run import describe_unmet, is_clear_failure, run_plain
from tools.consistency.registry import Figure, Observation, consistency_check

SMALL_TASKS, SIZE_FACTOR, MAX_COST_FACTOR = 400, 4, 6
ONE_JOB = netsim.Execution(jobs=1, cache=False)

IS_COMPLETE = Figure(
    "a large swarm gets a max load, every row, and a recommendation or a reason", 0.9
)
IS_BOUNDED = Figure("its work is within the budget")
LARGE_PASS_HOLDS = Figure("its PASS does not clearly fail in a plain run of 60 s")
SCALES = Figure("four times the size costs at most six times the CPU time")


def list_gaps(result: ResultData) -> list[str]:
    """Return the parts that a default answer lacks."""
    summary = result.summary
    gaps = [part.error for part in summary.missing_parts]
    factor = summary.capacity.factor if summary.capacity else None
    if not factor or factor.high is None or (factor.low is None and factor.value != 0):
        gaps.append("an end of the max load")
    if not summary.failure_matrix:
        return gaps if summary.load_status != "ok" else [*gaps, "the failure matrix"]
    worst = summary.failure_matrix[0]
    if summary.failure_matrix_skipped:
        gaps.append("a figure for every row")
    is_major = worst.harm.rank <= HarmLevel.LASTING_OUTAGE.rank and not worst.lost_data
    answers = (x.cures or x.reason or x.untested_cure for x in summary.problems)
    if is_major and not any(answers):
        gaps.append("a recommendation, or the reason why there is none")
    return gaps


@consistency_check("large-budget", cpu_limit_s=LARGE_CPU_LIMIT_S)
def check_large_budget(case: Case) -> Iterator[Observation]:
    """Check the default answer for a generated swarm of 1,000 to 2,000 tasks."""
    case.draw_scenario(generate_swarm)
    result = netsim.run(case.file, execution=ONE_JOB)
    gaps = list_gaps(result)
    yield IS_COMPLETE.observe(not gaps, gaps)
    work_s, budget_s = result.manifest.work_s, result.manifest.budget_s
    yield IS_BOUNDED.observe(work_s <= budget_s, f"{work_s:.0f} s of {budget_s:.0f} s")
    if result.status == "pass":
        checks = run_plain(case.scenario, runs=1).thresholds
        holds = not any(map(is_clear_failure, checks))
        yield LARGE_PASS_HOLDS.observe(holds, describe_unmet(checks))


def measure_cost_s(document: Keys) -> float:
    """Return the CPU time from loading a swarm to the result of one run that loses a zone."""
    event = {"duration": "30s", "faults": [{"at": "1s", "crash": "zone=b"}], "operations": []}
    started_s = time.process_time()
    # At a low load, the requests do not hide the bookkeeping.
    scenario = loads(json.dumps(document | event), overrides=netsim.Overrides(load=0.1))
    netsim.run(scenario, runs=1, effort="verdict", execution=ONE_JOB)
    return time.process_time() - started_s


@consistency_check("large-scaling", cpu_limit_s=LARGE_CPU_LIMIT_S)
def check_large_scaling(case: Case) -> Iterator[Observation]:
    """Compare the same swarm at two sizes."""
    sizes = {"small": SMALL_TASKS, "large": SIZE_FACTOR * SMALL_TASKS}
    swarms = case.draw(lambda seed: {x: generate_swarm(seed, sizes[x]) for x in sizes})
    # The first run also loads the engine.
    small_s = min(measure_cost_s(swarms["small"]) for _ in range(2))
    large_s = measure_cost_s(swarms["large"])
    yield SCALES.observe(large_s <= MAX_COST_FACTOR * small_s, f"{small_s:.1f} s, {large_s:.1f} s")
