"""dockerd beside threads that compute for good: it needs little processor time, and much is missed where it does not get that in time."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from netsim.network.limits.base import Limit, rule
from netsim.network.model.entities import Model


@rule
def heartbeats(model: Model) -> Iterator[Limit]:
    """The fullest node of each group whose cores such threads fill. Public reports blame full processors for missed heartbeats
    (moby#43508, #48145), and a node that misses three loses all its containers. A real dockerd kept its heartbeats beside 60 threads
    (docs/validation.md), so the simulation does, too: a risk, not something that is foreseen."""
    wanted: dict[str, float] = defaultdict(float)
    for task in model.tasks.values():
        if task.spec.work.background_threads and task.spec.image.job_duration is None:
            limit = task.spec.resources.limits.cpus
            wanted[task.node.name] += min(
                task.spec.work.background_threads, task.node.cores, limit or task.node.cores
            )
    told = set()
    for name, cores in sorted(wanted.items(), key=lambda item: -item[1]):
        node = model.nodes[name]
        if cores < node.cores or node.group in told or model.scenario.cluster_store is not None:
            continue
        told.add(node.group)
        where = "started again" if len(model.nodes) == 1 else "replaced"
        yield Limit(
            "heartbeats",
            name,
            round(cores, 1),
            None,
            ("nodes", node.group, "cores"),
            False,
            f"cores are wanted by threads that compute, of {node.cores}: operators report such nodes that missed three heartbeats and had all "
            f"containers {where}. A dockerd that was measured sent them in time, as here; what delays them is memory or disks that are short as well",
            "leave dockerd a core by limits of cpus, or a longer dispatcher_heartbeat",
        )
