"""The physical network as the control plane's messages see it.

Read in this order:

1. `underlay` holds the state: power, links, loss, delay and partitions.
2. `reachability` has the compiled functions that read this state for each packet.
3. `transmitters` lists the NICs and switch ports that control traffic shares with the load.
4. `transport` has the TCP connections over which daemons exchange messages.
"""
