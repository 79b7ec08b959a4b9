"""The demand model: how busy the requests keep each resource, calculated without simulating.

It applies the forced flow law, the utilization law and Little's law (Denning and Buzen, "The
Operational Analysis of Queueing Network Models", ACM Computing Surveys 10(3), 1978). It gives
bounds, rankings and starting points. It knows nothing of queueing, so it cannot show that a load is
sustained.

Read the modules in this order: `ledger` (demand and capacity), `transit` (the cost of the packet
paths), `times` (response times), `usage` (what a request occupies) and `compute`. `shift`
updates its result for a few tasks that move.
"""

from netsim.network.demand.compute import (
    Demand,
    compute_demand,
    compute_min_cpus,
    find_limiting_resources,
)
from netsim.network.demand.ledger import ResourceDemand

__all__ = [
    "Demand",
    "ResourceDemand",
    "compute_demand",
    "compute_min_cpus",
    "find_limiting_resources",
]
