"""Report text about what runs out as the load grows."""

from __future__ import annotations

from netsim.core.formatting import format_number
from netsim.report.messages import name_resource
from netsim.report.presentation.phrases import name_group_nodes
from netsim.results.figures.capacity import find_next_limit
from netsim.results.schema.summary import Capacity, ResourceLimit

_NOUN_BY_NODE_RESOURCE = {
    "cpu": "CPU",
    "cpu_credits": "CPU baseline",
    "link": "link",
    "packet_rate": "packet rate",
    "conntrack": "conntrack table",
}


def label_limit(limit: ResourceLimit) -> str:
    """Name a limit, such as `CPU of data nodes (db)`."""
    is_of_group = f"{limit.owner}-" in limit.resource
    noun = _NOUN_BY_NODE_RESOURCE.get(limit.kind)
    if is_of_group and noun:
        label = f"{noun} of {name_group_nodes(limit.owner)}"
        return f"{label} ({limit.service})" if limit.service else label
    label = name_resource(limit.resource)
    return f"{label} (packet rate)" if limit.kind == "packet_rate" else label


def format_factor(factor: float) -> str:
    """Format a multiple of the current load, such as `1.8x`."""
    return f"{format_number(factor, 2)}x"


def describe_next_limit(capacity: Capacity | None) -> str:
    """Return the first limit after the bottleneck, with the load at which it is full, or ""."""
    limit = find_next_limit(capacity)
    return (
        f"{label_limit(limit)}, full at {format_factor(limit.factor)} the load (calculated)"
        if limit
        else ""
    )
