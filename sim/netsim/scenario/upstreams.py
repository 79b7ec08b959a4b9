"""Compares the calls of a scenario with those that its stack files show."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.scenario.call_graph import get_call_graph
from netsim.scenario.calls import iter_calls
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.findings import FINDING_STALE_SCENARIO, Finding, make_finding
from netsim.scenario.schema.root import Scenario


class ConfiguredUpstream(NamedTuple):
    """A service that a proxy forwards to, with the file and line that say so."""

    proxy: str
    service: str
    location: tuple[str, int]


def find_uncalled_upstreams(
    scenario: Scenario, upstreams: Sequence[ConfiguredUpstream]
) -> Iterator[Finding]:
    """Yield a finding for each proxy that gets requests while some of its upstreams get none."""
    unreached = list_unreached_services(scenario) if upstreams else []
    for proxy, own in group_by_key((each.proxy, each) for each in upstreams).items():
        if proxy in unreached or proxy not in scenario.services:
            continue
        has_calls = any(iter_calls(scenario.services[proxy]))
        if idle := [each for each in own if each.service in unreached or not has_calls]:
            names = [each.service for each in idle]
            detail = (
                message("scenario.idle_upstreams", proxy=proxy, services=names)
                if has_calls
                else message("scenario.proxy_without_calls", proxy=proxy, services=names)
            )
            fix = message("scenario.fix_upstreams", proxy=proxy)
            finding = make_finding("upstream-never-called", idle[0].location, detail, fix)
            if has_calls:  # A scenario may leave out some routes.
                yield finding.with_effect("none")
            else:
                yield finding.model_copy(update={"proxy_without_calls": proxy})


def find_missing_calls(scenario: Scenario, new: Sequence[ConfiguredUpstream]) -> Iterator[Finding]:
    """Yield a finding for each new call of a stack that a service with requests does not make."""
    unreached = list_unreached_services(scenario) if new else []
    for caller, callee, location in new:
        if caller in unreached or caller not in scenario.services:
            continue
        calls = get_call_graph(scenario).calls_by_caller[caller]
        if not any(callee in call.callees for call in calls):
            detail = message("scenario.missing_call", caller=caller, callee=callee)
            fix = message("scenario.fix_missing_call", caller=caller, callee=callee)
            yield make_finding(FINDING_STALE_SCENARIO, location, detail, fix)
