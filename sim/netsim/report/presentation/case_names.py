"""The names of the failure matrix's events, such as `worker-3 crashes`."""

from __future__ import annotations

from netsim.core.formatting import (
    join_with_conjunction,
)
from netsim.results.schema.failure_matrix import (
    LEADER_TARGET,
    FailureCase,
    PlacementSample,
)

MAX_NODES_NAMED = 3
#: From this chance on, it would be rounded to 1 of 1.
MOST_CHANCE = 2 / 3
_NOUN_BY_KIND = {
    "node": "crash",
    "zone": "loss",
    "spine": "loss",
    "update": "update",
    "drain": "drain",
    "external": "outage",
    "cold_start": "cold start",
}


def format_failure_case_name(case: FailureCase) -> str:
    """Name a simulated failure or update in a list: `the crash of worker-1`."""
    name = f"the {_NOUN_BY_KIND[case.kind]} of {name_target(case)}"
    return f"{name} with the swarm leader" if case.kind == "zone" and case.has_leader else name


def format_failure_condition(case: FailureCase, *, in_past: bool = False) -> str:
    """Return a clause for a simulated failure or update, such as `if worker-1 crashes`.

    With `in_past`, the clause is like `when worker-1 crashed`.
    """
    condition = _format_condition(case, in_past=in_past)
    if case.unlucky is None:
        return condition
    chance = f"as in {format_odds(case.unlucky.chance)} deployments"
    return (
        f"{condition} while it {'had' if in_past else 'has'} {_name_tasks(case.unlucky)} ({chance})"
    )


def _name_tasks(found: PlacementSample) -> str:
    count = f"{found.lost} of the {found.tasks}"
    if found.lost == found.tasks:
        count = "both" if found.tasks == 2 else f"all {found.tasks}"
    return f"{count} tasks of {found.service}"


def format_odds(chance: float) -> str:
    """Return a chance as `about 1 of 4`, or as `most`."""
    return f"about 1 of {round(1 / chance)}" if chance < MOST_CHANCE else "most"


def _format_condition(case: FailureCase, *, in_past: bool) -> str:
    if case.kind == "update":
        return (
            f"when {case.target} was updated"
            if in_past
            else f"in a rolling update of {case.target}"
        )
    if case.kind == "drain":
        return f"when each node {'was' if in_past else 'is'} drained in turn"
    if case.kind == "cold_start":
        return f"when all nodes {'returned' if in_past else 'return'} from a power cut"
    if case.kind == "external":
        start = f"when {case.target} hung" if in_past else f"if {case.target} hangs"
        return f"{start} for {case.duration_s} s"
    if case.kind in ("zone", "spine"):
        start = f"when {case.target} was lost" if in_past else f"if {case.target} is lost"
        return f"{start} with the swarm leader" if case.has_leader else start
    return f"when {name_target(case)} crashed" if in_past else f"if {name_target(case)} crashes"


def name_target(case: FailureCase) -> str:
    """Name the node, service or other part that an event hits."""
    if case.kind == "drain":
        return "each node"
    if case.kind == "cold_start":
        return "all nodes"
    if case.is_node_assumed:
        return _name_by_services(case)
    if case.target != LEADER_TARGET:
        return case.target
    managers = join_with_conjunction(case.equivalent, "or", limit=MAX_NODES_NAMED)
    return f"{managers} (as swarm leader)" if managers else "the swarm leader"


def _name_by_services(case: FailureCase) -> str:
    """Name a node that netsim made up. It may be the leader, but netsim does not know that."""
    names = join_with_conjunction(case.services, limit=2)
    node = f"the node of {names}" if names else "a node without tasks"
    return f"{node} (if it leads)" if case.has_leader else node


def label_class(case: FailureCase) -> str:
    """Name a class of events, such as `web is updated` or `one of 57 nodes like app-1 crashes`."""
    if case.unlucky:
        leader = " and the leader" if case.has_leader else ""
        return f"a {case.kind} with {_name_tasks(case.unlucky)}{leader} is lost"
    if case.kind == "update":
        count = 1 + len(case.equivalent)
        return case.target + (f" (busiest of {count} alike)" if count > 1 else "") + " is updated"
    if case.kind == "external":
        return f"{case.target} hangs"
    if case.kind == "drain":
        return "each node is drained in turn"
    if case.kind == "cold_start":
        return "all nodes return from a power cut"
    if case.kind == "spine":
        count = 1 + len(case.equivalent)
        return f"one of {count} spines is lost" if case.equivalent else "the only spine is lost"
    if case.kind == "zone":
        others = [name.partition("=")[2] for name in case.equivalent]
        names = join_with_conjunction([case.target, *others], "or", limit=MAX_NODES_NAMED)
        return f"{names} is lost with the swarm leader" if case.has_leader else f"{names} is lost"
    if case.target == LEADER_TARGET or case.is_node_assumed or not case.equivalent:
        return f"{name_target(case)} crashes"
    return f"one of {len(case.equivalent) + 1} nodes like {case.target} crashes"
