"""Whether the managers are large enough for the swarm's nodes and tasks."""

from __future__ import annotations

from collections.abc import Iterator

from netsim.core.messages import message
from netsim.core.time_units import PS_PER_S
from netsim.network.limits.base import Limit, limit_rule, make_limit
from netsim.network.limits.memory import BYTES_PER_MIB
from netsim.network.model.entities import Model
from netsim.network.model.manager_costs import compute_manager_demand
from netsim.network.model.swarm_constants import load_swarm_constants

#: Managers that suffice are listed only if a change of leader takes this much CPU time.
MIN_LISTED_TAKEOVER_CPU_S = 1


@limit_rule
def check_manager_sizes(model: Model) -> Iterator[Limit]:
    """Compare the CPUs and the memory of each group of managers with the needs of a leader."""
    if not model.scenario.has_swarm:
        return
    need = compute_manager_demand(model)
    period_s = model.scenario.swarm.dispatcher_heartbeat / PS_PER_S
    grace_s = load_swarm_constants().grace_multiplier_unknown * period_s
    for group, node in {x.group: x for x in model.nodes.values() if x.role == "manager"}.items():
        cpus = round((need.cpus + need.takeover_cpu_s / grace_s) / node.profile.speed, 2)
        detail = message(
            "limit.manager_size",
            nodes=len(model.nodes),
            tasks=need.tasks,
            memory_bytes=need.memory_bytes,
            cpus=cpus,
            grace_s=grace_s,
        )
        sizes = {
            "cores": (cpus, node.cores),
            "memory": (
                need.memory_bytes // BYTES_PER_MIB,
                (node.memory_bytes or 0) // BYTES_PER_MIB,
            ),
        }
        for key, (used, maximum) in sizes.items():
            limit = make_limit(
                f"manager.{key}",
                group,
                used,
                maximum,
                ("nodes", group, key),
                detail,
                message("limit.fix_manager_size", group=group, key=key),
                is_hard=key == "memory",
                allows_start=True,
            )
            is_large = need.takeover_cpu_s >= MIN_LISTED_TAKEOVER_CPU_S
            if maximum and (is_large or limit.status != "ok"):
                yield limit
