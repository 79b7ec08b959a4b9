"""Deployments that differ from the simulated one: tasks that stay pending or start elsewhere."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from netsim.core.messages import message
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.model.deployments import LIKELY_SHARE, find_listed_tasks, get_deployments
from netsim.network.model.entities import Model
from netsim.network.model.placement import SAMPLES_FOR_TYPICAL_PLACEMENT
from netsim.network.model.ranking import host_mode_ports


@limit_rule
def check_tasks_fit_in_any_order(model: Model) -> Iterator[Limit]:
    """Report services whose tasks stay pending if other services are scheduled first."""
    specs = model.scenario.services.values()
    reserved = (spec.resources.reservations for spec in specs)
    if not (any(each.cpus or each.memory for each in reserved) or any(map(host_mode_ports, specs))):
        return
    deployments = get_deployments(model.scenario, model.nodes.values())
    count = deployments.count_affordable_samples(SAMPLES_FOR_TYPICAL_PLACEMENT)
    errors = [deployments.sample(number).errors for number in range(count)]
    if sum(map(bool, errors)) >= LIKELY_SHARE * count:
        for name, failures in sorted(Counter(name for each in errors for name in each).items()):
            detail = message(
                "limit.placement_order",
                service=name,
                failures=failures,
                deployments=count,
                scheduler_error=next(each[name] for each in errors if name in each),
            )
            fix = message("limit.fix_placement_order", service=name)
            yield make_limit(
                "placement-order", name, failures, None, ("services", name), detail, fix
            )


@limit_rule
def check_listed_tasks_are_kept(model: Model) -> Iterator[Limit]:
    """Report entries of `swarm.tasks` that are not used. A lower replica count is no reason."""
    if not model.scenario.swarm.tasks:
        return
    listed = find_listed_tasks(model.scenario, list(model.nodes.values()))
    moved = [
        f"{name}.{slot}"
        for (name, slot), node in listed.items()
        if name not in model.services
        or any(task.node is not node for task in model.services[name][slot - 1 : slot])
    ]
    if moved or (not listed and any(model.scenario.swarm.tasks.values())):
        detail = message("limit.placement_not_kept", tasks=moved)
        yield make_limit(
            "placement-not-kept", "swarm", len(moved), None, ("swarm", "tasks"), detail
        )
