"""Limits that can be checked without simulating. A new limit is a rule in a module that is imported here.

1. `checked` (``netsim check``) reads a scenario and builds its model.
2. `limit.audit` gives the model to every function that is marked with `limit.rule`.
3. Each yields a `limit.Limit` for what it counts: how much is used of how much there is. Modules are named after that: `addresses`, `ports`, `memory`, ...
4. Rules that need the scenario's connections (`cards`, `names`, `open_files`) have them from `flows`.
"""

from netsim.network.limits import addresses, memory, open_files, ports, racks
from netsim.network.limits import connections as flows
from netsim.network.limits import devices as links
from netsim.network.limits import dns as names
from netsim.network.limits import dockerd as daemons
from netsim.network.limits import hypervisors as machines
from netsim.network.limits import max_connections as programs
from netsim.network.limits import nic as cards
from netsim.network.limits import node_loss as losses
from netsim.network.limits import single_points as points
from netsim.network.limits.base import Limit, audit, rule, to_dict

__all__ = [
    "Limit",
    "addresses",
    "audit",
    "cards",
    "daemons",
    "flows",
    "links",
    "losses",
    "machines",
    "memory",
    "names",
    "open_files",
    "points",
    "ports",
    "programs",
    "racks",
    "rule",
    "to_dict",
]
