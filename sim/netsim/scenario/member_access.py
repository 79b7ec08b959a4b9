"""Decides how a call or workload finds the member of a replica set that serves it."""

from __future__ import annotations

from typing import NamedTuple

from netsim.scenario.programs import identify_endpoint
from netsim.scenario.schema.client import ClientSpec
from netsim.scenario.schema.replica_sets import ReplicaSetSpec
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.targets import Target
from netsim.scenario.schema.work import ActiveCheck, CallSpec

_SENTINEL = "sentinel"
#: A Sentinel and its members run Redis, or an image that netsim does not know.
SENTINEL_CANDIDATES = ("redis", "")


class MemberAccess(NamedTuple):
    """How one client uses a replica set.

    Attributes:
        replica_set: The name of the set.
        choice: The value of `connection.member` that applies.
        on_promotion: Likewise for `connection.on_promotion`.
        active_check: The probes of a caller that has a pool for each member.
        is_tied: Whether the caller is a proxy in TCP mode, which ties each of its clients'
            connections to one member.
    """

    replica_set: str
    choice: str
    on_promotion: str = "keep"
    active_check: ActiveCheck | None = None
    is_tied: bool = False

    @property
    def follows_primary(self) -> bool:
        """Whether the client discovers the primary's address, instead of trying the members."""
        return self.choice in ("primary", _SENTINEL)


def is_sentinel(scenario: Scenario, service: str) -> bool:
    """Return whether a service runs Sentinel, going by its software or its name."""
    program = identify_endpoint(scenario, service)
    is_named_sentinel = _SENTINEL in service.lower() and program.name in SENTINEL_CANDIDATES
    return "monitors" in program.facts or is_named_sentinel


def plan_member_access(scenario: Scenario, caller: str, client: ClientSpec) -> MemberAccess | None:
    """Return how a call of `caller`, or a workload, uses its target if that is a replica set."""
    name = client.to.replica_set
    if name is None:
        return None
    spec = scenario.replica_sets[name]
    policy = client.connection
    # A list of names cannot single out the primary among the tasks of one service.
    services = (scenario.services[each] for each in spec.members if each in scenario.services)
    has_own_names = all(each.replicas <= 1 and not each.is_global for each in services)
    can_list = spec.shards == 1 and (has_own_names or spec.mode != "primary")
    checked = _plan_checked_members(scenario, caller, client, name) if can_list else None
    if checked:
        return checked
    choice = policy.member or ("primary" if spec.mode == "primary" else "random")
    if choice == "each" and not (isinstance(client, CallSpec) and spec.mode != "primary"):
        choice = "random"
    if spec.mode == "multi-primary" and choice in ("primary", _SENTINEL):
        choice = "first"
    if choice == _SENTINEL:
        if _has_sentinels(scenario, spec):
            return MemberAccess(name, choice, policy.on_promotion)
        return MemberAccess(name, "primary")  # Nobody announces a promotion.
    is_told = policy.on_promotion != "keep" and "on_promotion" in policy.model_fields_set
    if choice == "primary" or not can_list or (is_told and spec.mode == "primary"):
        return MemberAccess(name, "primary", policy.on_promotion)
    return MemberAccess(name, choice)


def list_hosts(client: ClientSpec) -> tuple[Target, ...]:
    """Return the members of a replica set that a client has in its list, in its order."""
    listed = tuple(each for each in client.to.members if each.name in client.hosts)
    return listed or client.to.members


def _plan_checked_members(
    scenario: Scenario, caller: str, call: ClientSpec, name: str
) -> MemberAccess | None:
    """Return the access of a caller that learns about the members only from its own checks."""
    if not isinstance(call, CallSpec) or caller not in scenario.endpoints:
        return None
    program = identify_endpoint(scenario, caller)
    usual_check = program.facts.get("member_check")
    check = call.active_check
    if not (check or usual_check):
        return None
    if usual_check and "active_check" not in call.model_fields_set:
        check = ActiveCheck.model_validate(usual_check["value"])
    if check and call.connection.on_promotion == "close":
        check = check.replace(closes_connections=True)
    spec = scenario.endpoints[caller]
    only_forwards = len(spec.calls) == 1 and not getattr(spec, "routes", None)
    return MemberAccess(name, "each", "keep", check, program.role == "proxy" and only_forwards)


def _has_sentinels(scenario: Scenario, spec: ReplicaSetSpec) -> bool:
    voters = (each for each in spec.voters or () if each in scenario.services)
    is_named = (spec.software or "").endswith(_SENTINEL)
    return is_named or any(is_sentinel(scenario, each) for each in voters)
