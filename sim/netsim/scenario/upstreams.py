"""Compares the calls of a scenario's proxies with the upstreams in their configuration."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from netsim.core.grouping import group_by_key
from netsim.core.messages import message
from netsim.scenario.calls import iter_calls
from netsim.scenario.fan_out import list_unreached_services
from netsim.scenario.findings import Finding, make_finding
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
            yield finding.model_copy(update={"proxy_without_calls": None if has_calls else proxy})
