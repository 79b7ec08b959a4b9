"""The simulated system before the clock starts: nodes, networks, packet paths and limits.

Read the parts in this order. Each imports only those listed before it.

1. `linux`: kernel mechanisms (IPVS, conntrack, TCP) and the CPU cost of each packet stage.
2. `drivers`: Docker's network drivers, which name the stages that a packet passes.
3. `model`: nodes, task placement and IP addresses.
4. `path`: reachability between endpoints, and the stages of a packet with their costs.
5. `build`: `build_model`, which turns a scenario into a `Model`.
6. `limits`: the static checks of `netsim check`.

Third-party drivers and IPVS schedulers import their base classes from `netsim.network.plugins`.
"""
