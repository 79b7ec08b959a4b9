"""The estimate that `netsim run` shows with its progress, until it has the max load."""

from __future__ import annotations

from netsim.analysis.first_estimate import FirstEstimate
from netsim.core.formatting import format_group_node, format_rps
from netsim.network.model.names import parse_resource_name
from netsim.report.messages import name_resource
from netsim.report.presentation.phrases import format_max_load
from netsim.report.text.layout import wrap
from netsim.results.schema.summary import Capacity


def render_estimate(estimate: FirstEstimate) -> str:
    """Return one paragraph with the expected bottleneck and the load that fills it."""
    name = estimate.busiest.name
    parts = parse_resource_name(name)
    if estimate.group:
        name = f"the busiest {format_group_node(estimate.group)}/{parts.device}"
    elif hostname := estimate.hostnames.get(parts.site):
        name = parts.rename_site(hostname)
    full_rps = estimate.load_rps / estimate.busiest.utilization
    text = f"with even balancing, about {format_rps(full_rps)} fill the {name_resource(name)}."
    return wrap(f"Estimate before simulating: {text}", "")


def render_bracket(capacity: Capacity) -> str:
    """Return a line on a max load whose low end has yet to be confirmed."""
    return f"Max load, unconfirmed: {format_max_load(capacity.rps, 2)}"
