"""The path of a packet between two endpoints, as a list of stages with their costs.

1. `stage` defines the result: a `PacketPath` made of `PacketStage`s.
2. `reachability` decides through which network and load balancer a source reaches a target.
   `network_choices` covers containers that change networks, and `dns` covers the name lookup.
3. `routes` asks the drivers for their stages and passes them to `builder`, which adds the NICs,
   switches, offloads and costs.
4. `trace` lists the stages of one request for `netsim trace`.

`reachability_checks` and `udp_checks` reject scenarios whose traffic has no usable path.
"""
