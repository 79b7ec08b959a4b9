"""Describes the part that one connection pool has in a call or workload to a replica set."""

from __future__ import annotations

from typing import NamedTuple

from netsim.network.model.entities import Model
from netsim.scenario.member_access import MemberAccess, list_hosts, plan_member_access
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.work import CallSpec


class MemberUse(NamedTuple):
    """How one pool uses a replica set.

    Attributes:
        access: How its call or workload finds a member.
        confirmations: The members that each request needs.
        first_task: The member at which it starts. None if the set has no task.
        first_index: Where its next connection or request starts in its list of hosts.
        has_member_pools: Whether it only chooses among further pools, one for each member or shard.
        shard: The shard whose primary it follows.
    """

    access: MemberAccess
    confirmations: int
    first_task: str | None
    first_index: int
    has_member_pools: bool
    shard: int = 0


def plan_member_use(model: Model, caller: str, spec: ClientSpec, turn: int) -> MemberUse | None:
    """Return how a call of `caller`, or a workload, uses its target if that is a replica set.

    Clients that choose at random start at the members in `turn`, so that a few runs cover them all.
    """
    access = plan_member_access(model.scenario, caller, spec)
    if access is None:
        return None
    name = access.replica_set
    hosts = [target.name for target in list_hosts(spec)]
    tasks = [task for service in hosts for task in model.services[service]]
    if getattr(spec, "algorithm", "") == "first" or access.choice not in ("random", "each"):
        turn = 0
    if access.follows_primary or model.scenario.replica_sets[name].mode == "primary":
        tasks = model.list_initial_primaries(name)[:1]
    first = tasks[turn % len(tasks)] if tasks else None
    is_sharded = isinstance(spec, CallSpec) and len(model.list_shards(name)) > 1
    has_turn = first is not None and first.endpoint in hosts and access.choice != "first"
    return MemberUse(
        access,
        model.count_confirmations(name, spec.confirmations),
        first.name if first else None,
        hosts.index(first.endpoint) if first and has_turn else 0,
        has_member_pools=is_sharded or access.choice == "each",
    )
