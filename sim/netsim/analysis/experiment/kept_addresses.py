"""How long callers keep the address of a task, which leads nowhere once that is replaced."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator

from netsim.core.time_units import PS_PER_S
from netsim.scenario.call_graph import Member, get_call_graph
from netsim.scenario.schema.root import Scenario
from netsim.scenario.schema.work import CallSpec


def iter_address_lifetimes_s(scenario: Scenario, callees: Collection[str]) -> Iterator[float]:
    """Yield the time for each DNS cache and list of tasks. It is infinite if that never expires."""
    for edge in get_call_graph(scenario).edges:
        members = [each for each in edge.members if each.name in callees]
        if not members:
            continue
        spec = edge.spec
        if isinstance(spec, CallSpec) and spec.discovery:
            yield spec.discovery / PS_PER_S
        elif any(_has_address_of_task(scenario, each) for each in members):
            is_permanent = spec.dns.cache is True or spec.dns.once
            yield math.inf if is_permanent else spec.dns.cache / PS_PER_S


def _has_address_of_task(scenario: Scenario, member: Member) -> bool:
    """Return whether a name resolves to tasks. A VIP outlives them."""
    service = scenario.services.get(member.name)
    return service is None or member.target.is_tasks or service.endpoint_mode == "dnsrr"
