"""The data plane: the requests, packets and queues of one simulation run.

`engine.DataPlane` is the only class that the control plane uses. It advances the clock, applies
`commands` to its `state`, and samples links and cores. `tables` defines rows in one integer array,
`setup` fills the rows from the network model, and `memory` lays them out and grows them. The
`handlers` process the `events`. They are compiled to machine code; `--engine reference` runs the
same functions as plain Python, where breakpoints work. `device_counters` reads the tables for the
live counters of `netsim.network.devices`, and `accounting` for the work in progress.
`steady_start` opens the connections with which a run begins.

A request passes through these modules of `handlers`:

1. `arrivals` or a closed-loop user starts it, and `requests` creates an attempt with a timeout.
2. `connection_pool` assigns a slot. `connect` reuses its connection or opens one after `dns`.
3. `tcp_handshake` sends the SYN through IPVS and conntrack, and retransmits it if it is dropped.
   `tcp_connection` accepts the connection at the server, and later closes it.
4. `tcp_send` sends a `tcp_stream`, `tcp_receive` acknowledges it, and `tcp_loss` repairs it.
5. `skb` and `packets` move the packets from hop to hop: links are in `nic_tx`, softirq in `nic_rx`.
6. `server` gives the request to a worker, which uses a core (`cpu`), calls others and responds.
7. `requests` records the outcome, with every picosecond attributed by `latency_breakdown`.
8. If it failed, `failure_reasons` finds out why, and the package `failures` names the cause.

When a node removes a backend from IPVS, new connections go to other backends, and the next request
on a pooled connection to it gets an RST. A request in flight continues unless its task exits or one
of its segments must be retransmitted.
"""
