"""The network between two sockets. This layer owns skbs, routes, links, rings and flow tables.

It reports an skb to `transport` as delivered or dropped. Like Linux with `skb->sk`, a device may
look at the connection or stream of an skb, but it never runs a step of TCP.

1. `skb` moves an skb along its route, and `packets` has the event for each kind of hop.
2. `nic_tx` sends it over a link. It waits in a NIC's `qdisc`, and in the `link_queue` of the NIC
   or a `switch_port`. `nic_rx` receives it in a ring, and charges the softirq work of the node's
   virtual devices, such as bridges and VXLAN.
3. `external_lb` chooses the node of a new flow, `ipvs` its backend, and `conntrack` gives it
   entries in its `namespaces` and a NAT port. `vip_outage` covers a VIP without backends.
   On the way to the internet, `nat_gateway` gives it another port. It and the provider's
   `firewall` forget idle connections.
4. `routing` builds routes, and `route_cache` keeps them.
5. `link_faults`, `peer_entries`, `wire_loss` and `path_mtu` lose packets. `impairments` has a
   faulty link's loss rate and jitter.
6. `drops` and `delivered_traffic` record what was lost and what has arrived.
"""
