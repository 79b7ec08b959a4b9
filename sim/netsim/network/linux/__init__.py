"""What Linux does, as functions without a clock, called by the data plane: a packet or a connection and the time go in, a decision comes out.

1. A new connection passes `conntrack`, where a scheduler of `ipvs` chooses its back end and `nat` its source port; `tcp` has its timers.
2. `writes` cuts what an application sends into units, and `congestion` says how many may be under way.
3. At the card, `qdisc` lets flows take turns, and `shaping` holds the transmitter back.
4. At the receiver, `gro` merges wire packets; datagrams wait in the buffers of `udp`.
5. All work on cores is stretched by `processors` (speeds, hardware threads, quotas) and `crowd` (shared tables).

`settings` has the sysctls and what differs between kernel versions. Modules name the kernel's own files; tests hold them against a real kernel.
"""
