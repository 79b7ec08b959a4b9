"""The wording of resources and their utilization."""

from __future__ import annotations

from netsim.core.formatting import format_percent
from netsim.report.messages import name_resource
from netsim.report.presentation.phrases import upper_first
from netsim.results.result import ResultData

MAX_BUSIEST_RESOURCES = 8
#: Resources with a lower utilization count as idle.
IDLE_UTILIZATION_THRESHOLD = 0.01
LABEL_BY_GAUGE = {
    "cpu": "CPU",
    "rx_queue": "RX queue",
    "conntrack": "conntrack",
    "snat-ports": "NAT ports",
    "masqueraded-ports": "NAT ports",
    "gateway-ports": "gateway ports",
    "client-ports": "client ports",
    "workers": "workers",
    "threads": "threads",
    "cpu_limit": "CPU limit",
    "pool": "pool",
}


def format_utilization(fraction: float) -> str:
    """Format a utilization as a whole percentage, or as `<1%` if it is nearly idle."""
    return (
        "<1%" if 0 < fraction < IDLE_UTILIZATION_THRESHOLD else format_percent(round(fraction, 2))
    )


def format_resource_label(name: str) -> str:
    """Return the readable label of a resource, such as `CPU on worker-1` for `worker-1/cpu`."""
    return upper_first(name_resource(name))


def list_busiest_resources(result: ResultData) -> dict[str, float]:
    """Return the utilization of the busiest resources by label, without idle ones.

    Single CPUs are left out, because their node's total represents them.
    """
    utilizations: dict[str, float] = {}
    for name, resource in result.resource_metrics.items():
        value = resource.utilization.value or 0
        if resource.kind != "cpu" and value >= IDLE_UTILIZATION_THRESHOLD:
            utilizations.setdefault(format_resource_label(name), value)
    return dict(list(utilizations.items())[:MAX_BUSIEST_RESOURCES])
