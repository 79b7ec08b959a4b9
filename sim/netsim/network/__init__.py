"""The simulated system before the clock starts: nodes, networks, packet paths and limits.

Read the parts in this order. Each imports only those listed before it.

1. `linux`: kernel mechanisms (IPVS, conntrack, TCP) and the CPU cost of each packet stage.
2. `node`, `stage` and `path_builder`: a node's settings, and the parts of a packet path.
3. `devices`: hosts, NICs, bridges, VXLAN tunnels, NAT, IPVS and the switch.
4. `drivers`: Docker's network drivers, which compose those devices.
5. `model`: task placement and IP addresses.
6. `path`: reachability between endpoints, and the way of a packet through the devices.
7. `build`: `build_model`, which turns a scenario into a `Model`.
8. `flows`: the request rates between services, and the links that they use.
9. `limits`: the static checks of `netsim check`.
10. `demand`: the utilization of every resource and a bound on the load, without simulating.

Third-party drivers and IPVS schedulers import their base classes from `netsim.network.plugins`.
"""
