"""The check that a failed verdict names its limit, and gets a change that helps.

As in `interventions`, a limit is raised by its code and place alone.
"""

from __future__ import annotations

import json
import math
from collections.abc import Callable, Iterator, Mapping
from copy import deepcopy

import netsim
from netsim.analysis.inputs.loading import loads
from netsim.core.cause import Cause
from netsim.results.result import ResultData
from netsim.results.schema.thresholds import ThresholdResult
from tools.consistency.case import Case, run_until
from tools.consistency.interventions import INTERVENTIONS, iter_swarms
from tools.consistency.long_run import SEED_OFFSET
from tools.consistency.registry import Figure, Observation, consistency_check
from tools.consistency.scenarios import Keys
from tools.consistency.slowed import generate_slowed

IS_NAMED = Figure("a failed verdict names a limit", at_least=0.95)
RAISING_HELPS = Figure("raising the named limit removes half of the miss", at_least=0.9)
HAS_RECOMMENDATION = Figure("a failed verdict gets a recommendation", at_least=0.85)
NOT_WORSE = Figure("the recommendation is not worse with another seed")
#: A swarm with a smaller miss could pass in other runs, so another one is drawn.
MAX_MARGIN = -0.15


@consistency_check("limits")
def check_limits(case: Case) -> Iterator[Observation]:
    """Raise the named limit, and apply the first recommendation, in plain runs with a new seed."""
    document, before = _find_failing_swarm(case)
    result = run_until(case.write("slowed.yaml", document), document["seed"], _has_recommendation)
    name = document["name"]
    limit = _find_named_limit(result)
    yield IS_NAMED.observe(limit is not None, name)
    if limit:
        raised = deepcopy(document)
        if intervene := RAISES.get(limit.code):
            intervene(raised, limit.where)
        after = _measure_miss(_judge(raised))
        detail = f"{name}: {limit.code} at {limit.where}, miss {before:.3g} -> {after:.3g}"
        yield RAISING_HELPS.observe(after <= before / 2, detail)
    fixes = result.summary.recommendations
    yield HAS_RECOMMENDATION.observe(bool(fixes), name)
    for fix in fixes[:1]:
        after = _measure_miss(_judge(document, fix.set))
        yield NOT_WORSE.observe(
            after <= before, f"{name}: {fix.set}, miss {before:.3g} -> {after:.3g}"
        )


def _find_failing_swarm(case: Case) -> tuple[Keys, float]:
    """Return the first swarm of a seed that clearly misses its threshold, and by how much."""
    for document in iter_swarms(case, generate_slowed):
        check = _judge(document)
        if check.value is not None and (check.margin or 0) < MAX_MARGIN:
            return document, _measure_miss(check)
    raise RuntimeError(f"no swarm of seed {case.seed} misses its threshold")


def _judge(document: Keys, overrides: Mapping[str, str] | None = None) -> ThresholdResult:
    scenario = loads(json.dumps(document), overrides=dict(overrides or {}))
    seed = scenario.seed + SEED_OFFSET
    result = netsim.run(scenario, seed=seed, runs=1, effort="verdict", failure_matrix=False)
    return result.thresholds[0]


def _measure_miss(check: ThresholdResult) -> float:
    """Return the distance of a value beyond its limit, in their unit."""
    if check.value is None:
        return math.inf
    return abs(check.value - check.limit) if (check.margin or 0) < 0 else 0.0


def _has_recommendation(result: ResultData) -> bool:
    summary = result.summary
    return bool(summary.recommendations or summary.open_problems or summary.skipped_steps)


def _find_named_limit(result: ResultData) -> Cause | None:
    """Return the bottleneck if the load is above the max load, or else the first cause."""
    summary = result.summary
    capacity = summary.capacity
    if capacity and capacity.cause and summary.load_status in ("overloaded", "failing"):
        return capacity.cause
    return summary.causes[0] if summary.causes else None


def _set(*path: str, value: object) -> Callable[[Keys, str], None]:
    """Return an intervention that gives one key a value."""

    def intervene(document: Keys, _where: str) -> None:
        section = document
        for key in path[:-1]:
            section = section.setdefault(key, {})
        section[path[-1]] = value

    return intervene


def _remove_from_calls(key: str) -> Callable[[Keys, str], None]:
    """Return an intervention that removes a key from the calls of the named service."""

    def intervene(document: Keys, caller: str) -> None:
        for call in document["services"][caller]["calls"]:
            call.pop(key, None)

    return intervene


def _enlarge_buffers(document: Keys, _where: str) -> None:
    for hosts in (document["outside"], *document["nodes"].values()):
        hosts["sysctls"] = {"tcp_rmem_max": "64MiB", "tcp_wmem_max": "64MiB"}


def _raise_timeout(document: Keys, where: str) -> None:
    if where in document["load"]:
        document["load"][where]["timeout"] = "60s"
    else:
        INTERVENTIONS["timeout"](document, where)


RAISES: dict[str, Callable[[Keys, str], None]] = INTERVENTIONS | {
    "link": _set("nodes", "worker", "nic", "rate", value="10Gbit"),
    "flow_rate": _set("nodes", "worker", "nic", "flow_rate", value=None),
    "dns": _set("nodes", "worker", "resolver", value={"latency": "1ms"}),
    "packet_loss": _set("outside", "loss", value="0%"),
    "client_rtt": _set("outside", "rtt", value="1ms"),
    "wan_latency": _set("fabric", "wan", "latency", value="1ms"),
    "external": _set("external", "partner", value={"rtt": "1ms", "response_time": "1ms"}),
    "queue_full": _set("queues", "jobs", "size", value=None),
    "tcp_buffers": _enlarge_buffers,
    "timeout": _raise_timeout,
    "retry_storm": _remove_from_calls("retries"),
    "round_trips": _remove_from_calls("count"),
    "rate_limit": _remove_from_calls("rate_limit"),
    "concurrency_limit": _remove_from_calls("limit"),
}
