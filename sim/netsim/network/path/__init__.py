"""The path of a packet between two endpoints, as a list of stages with their costs.

1. `reachability` decides through which network and load balancer a source reaches a target.
   `attachments` and `routing_table` answer its questions about the networks of a task, and
   `obstacles` has the rules that stop packets on the way.
   `network_choices` covers containers that change networks, and `dns` covers the name lookup.
2. `device_route` asks the drivers which devices the packet passes on each node.
3. `routes` sends a packet along that route. The result is a `netsim.network.stage.PacketPath`.
4. `trace` lists the stages of one request for `netsim trace`.

`reachability_checks` and `udp_checks` reject scenarios whose traffic has no usable path.
"""
