"""The range of the max load, and what limits it."""

from __future__ import annotations

from collections import defaultdict

from netsim.core.stats.intervals import Estimate
from netsim.network.model.names import parse_resource_name
from netsim.network.model.resource_labels import resource_label
from netsim.results.result import ResultData
from netsim.results.schema.summary import (
    Capacity,
    CapacityRange,
    ResourceLimit,
    Summary,
)

#: A limit at more than this multiple of both the first one and the current load decides nothing.
MAX_LIMIT_RATIO = 10
#: The kinds of limits whose cause has another name.
_CAUSE_BY_KIND = {"packet_rate": "link", "pool": "client_pool", "external_rate": "rate_limit"}


def list_bottleneck_names(summary: Summary) -> set[object]:
    """Return the services and node groups that the cause of the max load mentions."""
    parts = summary.capacity.bottlenecks if summary.capacity else ()
    return {name for each in parts for name in (each.cause.where, each.service) if name}


def get_max_load_range(summary: Summary) -> CapacityRange | Estimate:
    """Return the one range of the max load: that across unknown inputs, or else the search's."""
    assert summary.capacity is not None
    spread = summary.range_per_s
    if spread is not None and spread.low != spread.high:
        return spread
    return summary.capacity.rps


def is_load_within_max_load_range(result: ResultData) -> bool:
    """Return whether the current load may be the max load, given the max load's uncertainty."""
    summary = result.summary
    load_rps = summary.load_rps or 0.0
    ranges = (summary.range_per_s, summary.capacity and summary.capacity.rps)
    return any(each and (each.low or 0) <= load_rps < (each.high or 0) for each in ranges)


def find_main_service(result: ResultData) -> str | None:
    """Return the service that owns the busiest resource, or uses most of that link or node."""
    name = result.bottleneck.resource or ""
    network = result.network
    place = parse_resource_name(name).place
    usage = defaultdict[str, float](float)
    if link := next((each for each in network.links if each.link == name), None):
        return max(link.traffic, key=lambda each: each.share).service if link.traffic else None
    for service, tasks in network.backends.items():
        if place in tasks.tasks:
            return service
        cpus = result.services[service].cpu.value if service in result.services else None
        for node, rps in zip(tasks.nodes, tasks.rps, strict=True):
            if node == place and rps:
                usage[service] += (cpus or 0.0) * rps / sum(tasks.rps)
    return max(usage, key=usage.__getitem__, default=None)


def find_next_limit(capacity: Capacity | None) -> ResourceLimit | None:
    """Return the first limit after the bottleneck, if it is near enough to matter."""
    if not (capacity and capacity.cause and capacity.factor.value):
        return None
    cause = capacity.cause
    if len(capacity.bottlenecks) > 1 or capacity.imbalance:  # These already name what comes next.
        return None
    others = (
        each
        for each in capacity.limits
        if (_CAUSE_BY_KIND.get(each.kind, each.kind), each.owner) != (cause.code, cause.where)
        and resource_label(each.resource) != cause.message
        and all(each.resource != part.resource for part in capacity.bottlenecks)
        and capacity.factor.value <= each.factor <= MAX_LIMIT_RATIO * max(1, capacity.factor.value)
    )
    return next(others, None)
