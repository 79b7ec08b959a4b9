"""The check that removing a cause removes the failures that were attributed to it.

An intervention knows only the cause's code and place, and changes as little else as it can. It
shares no code with the recommendations.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from copy import deepcopy

import netsim
from netsim.analysis.inputs.loading import loads
from tools.consistency.case import Case
from tools.consistency.registry import Figure, Observation, consistency_check
from tools.consistency.scenarios import Keys
from tools.consistency.troubled import (
    HEALTHCHECK,
    LARGE_EVERY,
    generate_troubled,
    list_calls_to,
    list_tasks,
)

REMOVAL_HELPS = Figure("without a cause, the failures fall by half of its share", at_least=0.9)
MIN_SHARE = 0.3
#: Fewer failures say little, so another swarm is drawn.
MIN_FAILURES = 30
#: The seeds of those swarms are this far apart, which keeps a large swarm large.
REDRAW_STEP = LARGE_EVERY * 10**7
MAX_DRAWS = 10
AMPLE = 10_000


def iter_swarms(case: Case, generate: Callable[[int], Keys]) -> Iterator[Keys]:
    """Yield the swarm of a seed, and then others in its place."""
    for step in range(0, MAX_DRAWS * REDRAW_STEP, REDRAW_STEP):
        yield case.draw_scenario(lambda seed, step=step: generate(seed + step))


def find_failing_swarm(case: Case) -> tuple[Keys, netsim.Result]:
    """Return the first swarm of a seed in which requests fail, and one run of it."""
    for document in iter_swarms(case, generate_troubled):
        result = _simulate(document)
        if count_unserved(result) >= MIN_FAILURES:
            return document, result
    raise RuntimeError(f"no swarm of seed {case.seed} fails requests")


def count_unserved(result: netsim.Result) -> int:
    """Return the requests that failed or never finished."""
    return sum(each.sent - each.completed for each in result.workload_metrics.values())


@consistency_check("interventions")
def check_interventions(case: Case) -> Iterator[Observation]:
    """Remove each large cause in a plain run. One without an intervention is a miss."""
    document, result = find_failing_swarm(case)
    before = count_unserved(result)
    for cause in result.summary.causes:
        if cause.share is None or cause.share < MIN_SHARE:
            continue
        changed = deepcopy(document)
        if intervene := INTERVENTIONS.get(cause.code):
            intervene(changed, cause.where)
        after = count_unserved(_simulate(changed))
        detail = f"{document['name']}: {cause.code} at {cause.where} {cause.share:.0%}"
        has_helped = after <= before * (1 - cause.share / 2)
        detail += f", {before} -> {after} failures"
        yield REMOVAL_HELPS.observe(has_helped, detail, size=after / before)


def _simulate(document: Keys) -> netsim.Result:
    return netsim.run(loads(json.dumps(document)), runs=1, effort="verdict", failure_matrix=False)


def _get_fault(document: Keys) -> Keys:
    faults: list[Keys] = document.get("faults", [{}])
    return faults[0]


def _add_cpus(document: Keys, node: str) -> None:
    if _get_fault(document).get("steal") == node:
        _remove_fault(document, node)
    else:
        document["nodes"]["worker"]["cores"] *= 8


def _remove_cpu_limit(document: Keys, service: str) -> None:
    document["services"][service].pop("resources", None)


def _add_threads(document: Keys, service: str) -> None:
    document["services"][service]["work"].pop("threads", None)


def _add_workers(document: Keys, service: str) -> None:
    document["services"][service]["work"]["workers"] *= 8


def _add_capacity(document: Keys, service: str) -> None:
    """Make the remaining tasks of a service large enough."""
    _add_cpus(document, service)
    _add_workers(document, service)


def _enlarge_pools(document: Keys, caller: str) -> None:
    services = document["services"]
    clients = services[caller]["calls"] if caller in services else [document["load"][caller]]
    for client in clients:
        if client.get("connection") != "new":
            client["connection"] = {"pool": AMPLE}


def _speed_up(document: Keys, service: str) -> None:
    document["services"][service]["work"] |= {"cpu": "1ms", "io_wait": "0s"}


def _connect_anew(document: Keys, service: str) -> None:
    """Keep no connection to a service, so that each request is balanced."""
    for client in list_calls_to(document, service) or document["load"].values():
        client["connection"] = "new"


def _add_health_check(document: Keys, service: str) -> None:
    document["services"][service]["healthcheck"] = HEALTHCHECK


def _keep_a_task(document: Keys, name: str) -> None:
    """Let the event happen, but have a task of the service survive it."""
    service = document["services"][name]
    if "operations" in document:
        service.setdefault("update_config", {})["order"] = "start-first"
        _add_health_check(document, name)
    elif "kill_task" in _get_fault(document):
        service["replicas"] += 1
        _add_health_check(document, name)
    else:
        service["placement"] = {"constraints": ["node.role == manager"]}


def _detect_at_once(document: Keys, node: str) -> None:
    """Lose the tasks and the capacity of a node, but send nothing to it afterward."""
    at = _get_fault(document)["at"]
    lost = [task.name for task in list_tasks(document) if task.node.name == node]
    document["faults"] = [{"at": at, "kill_task": task} for task in lost]
    document["operations"] = [{"at": at, "pause": node}]


def _stop_gracefully(document: Keys, service: str) -> None:
    document["services"][service]["image"]["shutdown_time"] = "9s"


def _add_entry_nodes(document: Keys, _node: str) -> None:
    document["outside"]["load_balancer"].pop("nodes", None)


def _remove_fault(document: Keys, _where: str) -> None:
    document.pop("faults", None)


INTERVENTIONS: dict[str, Callable[[Keys, str], None]] = {
    "cpu": _add_cpus,
    "cpu_limit": _remove_cpu_limit,
    "threads": _add_threads,
    "workers": _add_workers,
    "overload": _add_capacity,
    "client_pool": _enlarge_pools,
    "timeout": _speed_up,
    "imbalance": _connect_anew,
    "dead_connection": _connect_anew,
    "not_ready": _add_health_check,
    "single_replica": _keep_a_task,
    "no_backend": _keep_a_task,
    "undetected_node": _detect_at_once,
    "task_stopped": _stop_gracefully,
    "no_entry_node": _add_entry_nodes,
    "link_down": _remove_fault,
    "degraded_task": _remove_fault,
}
