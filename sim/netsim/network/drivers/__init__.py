"""Docker's network drivers: which endpoints can talk, and which devices their packets pass.

1. `base` defines the `Driver` interface, and `registry` finds the driver of a network.
2. The drivers are `bridge`, `gwbridge`, `overlay`, `ingress`, `host`, `none`, and `macvlan` and
   `ipvlan`, which share `subinterface`.
3. `gateway` picks a container's default route, and `ipam` allocates IP addresses.
4. `validation` reports what Docker would reject, together with the `*_checks` modules.

Drivers compose the classes in `netsim.network.devices`, and `netsim.network.path` joins their
chains of devices into paths.
"""
