"""The data plane: requests, packets and queues of one replication, between two events of the control plane.

The life of a request, and where it is written (``handlers/``; `loop` calls them as events come due):

1. `arrivals` or a user's thinking (`requests.think`) starts it; `requests.next_attempt` makes an attempt with its time-out.
2. `connection_pool` gives it a place for a connection; `connect` uses what is open there, or looks up the name (`dns`) and opens one.
3. `handshake` sends the SYN: the tables of `netsim.network.linux.conntrack` and IPVS choose the back end; `syn_arrived`
   drops it where the listen backlog is full, and `syn_again` repeats it.
4. `messages` begins a transfer; `transfer.pump` sends what the congestion window admits. `loss` takes each ACK, finds and repeats what was lost,
   and has `netsim.network.linux.congestion` grow the window.
5. `skb.onward` moves each skb from visit to visit: `link` at cards and switch ports, `receive` in softirq, delays in between.
6. `server` gives the whole request to a worker, whose thread works on a core (`cpu`, `eevdf`), waits, calls others, and answers.
7. `requests.end` stops the client's wait; `requests.finished` counts it, with every picosecond under one name (`time_parts`).

When a node removes a back end from its lists (gossip dropped the task, or it stops: `What.BACKEND_REMOVE`), new connections go to another
(`netsim.network.linux.conntrack.steps.choose_destination`), and the next request on a kept connection that IPVS had balanced is answered with RST (`connect.with_slot`). A request that is under way
goes on, unless its task has ended (`handlers.changes.tell_clients`), or a part of it is lost and sent again: that meets IPVS anew (`loss.unknown_by_now`).

`tables` has what stands in memory, `memory` lays it out and lets it grow, `setup` fills it from the model. `plane.DataPlane` is all that the
control plane knows: `advance`, `apply` (`border.Change`, taken up in `changes`, `endpoints`, `address_holders`), and looks at links and cores. All handlers are
compiled functions; ``--engine reference`` runs the very same ones as plain Python (`netsim.core.jit.interpreted`), where a breakpoint stops.
"""
