"""Memory: what processes take once they have started, of their limits and of their nodes. Beyond it the kernel kills them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from netsim.core.units import format_memory
from netsim.network.limits.base import Limit, rule
from netsim.network.model.entities import Model
from netsim.scenario.problems import PathTuple

MIB = 2**20


@rule
def limits(model: Model) -> Iterator[Limit]:
    """Of each container, in MiB."""
    for room, parties in (
        ("services", model.scenario.services),
        ("containers", model.scenario.containers),
    ):
        for name, spec in parties.items():
            base, most = spec.memory.base, spec.resources.limits.memory
            if base and most:
                path: PathTuple = (room, name, "resources", "limits", "memory")
                detail = f"MiB: a process takes {format_memory(base)}, and more for each request"
                help = (
                    "the kernel kills it as it starts (exit code 137): a higher limit"
                    if base > most
                    else None
                )
                yield Limit(
                    "memory.limit",
                    name,
                    round(base / MIB),
                    round(most / MIB),
                    path,
                    True,
                    detail,
                    help,
                    later=True,
                )


@rule
def nodes(model: Model) -> Iterator[Limit]:
    """The fullest node of each group, in MiB."""
    used: Counter[str] = Counter()
    for task in model.tasks.values():
        used[task.node.name] += task.spec.memory.base
    told = set()
    for name, taken in used.most_common():
        node = model.nodes[name]
        if node.memory is None or not taken or node.group in told:
            continue
        told.add(node.group)
        help = (
            "the kernel kills the largest process (exit code 137): more memory or nodes"
            if taken > node.memory
            else None
        )
        yield Limit(
            "memory.node",
            name,
            round(taken / MIB),
            round(node.memory / MIB),
            ("nodes", node.group, "memory"),
            True,
            "MiB that the processes on it take, without requests",
            help,
            later=True,
        )


@rule
def unknown(model: Model) -> Iterator[Limit]:
    """The node of each group on which most memory (MiB) is reserved, where nobody says how much nodes have: there every task finds room."""
    reserved: Counter[str] = Counter()
    for task in model.tasks.values():
        reserved[task.node.name] += task.spec.resources.reservations.memory or 0
    told = set()
    for name, taken in reserved.most_common():
        node = model.nodes[name]
        if node.memory is None and taken and node.group not in told:
            told.add(node.group)
            yield Limit(
                "memory.unknown",
                name,
                round(taken / MIB),
                None,
                ("nodes", node.group),
                False,
                "MiB of memory are reserved on a node of which the scenario does not say how much it has: here all tasks find room, on a real one some may not",
                f"nodes.{node.group}.memory",
            )
