"""Static limit checks: what `netsim check` finds without running a simulation.

Read `base` first. It defines `Limit` and `check_limits`, which runs every function decorated with
`limit_rule`. Each other module holds the rules for one subject. `connections` also estimates the
connection rates that the rules in `dns`, `nic_rates` and `open_files` use. `pools` estimates how
many connections a pool holds at these rates, and `nat_ports` how many of a node's ports they take.

To add a limit, write a rule in a module that is imported below, and add its title and messages to
`netsim/report/messages/limit.yaml`. Register its ID as a code in `netsim/data/findings.yaml`.
"""

from netsim.network.limits import (  # noqa: F401 (importing a module registers its rules)
    addresses,
    alignment,
    blockages,
    connections,
    conntrack,
    cpu_limits,
    device_capacity,
    dns,
    dockerd,
    egress,
    firewalls,
    hypervisors,
    ipsec,
    managers,
    max_connections,
    memory,
    neighbors,
    nic_rates,
    node_loss,
    open_files,
    placements,
    ports,
    proxies,
    racks,
    restart_policies,
    single_points,
    split_subnets,
    updates,
    zones,
)
from netsim.network.limits.base import Limit, check_limits

#: The rules for what a node or hypervisor must hold, which change when tasks move or multiply.
PLACEMENT_RULES = (
    dockerd.check_heartbeat_starvation,
    memory.check_node_memory,
    neighbors.check_shared_neighbor_table,
    hypervisors.check_replicas_per_hypervisor,
)

__all__ = ["PLACEMENT_RULES", "Limit", "check_limits"]
