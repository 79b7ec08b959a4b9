"""What happens to requests and packets, in functions that run as machine code, and that plain Python runs as they stand.

``run`` is the memory (`netsim.dataplane.tables`); ``run.attempts[attempt_id]`` is a row of it. Python calls what is marked ``@entry``, by `netsim.dataplane.memory.Memory.call`. An event is an operation (`operations`) with three
numbers; `loop` takes one after the other, and what follows from it at the same time is put on a stack (`rows.todo`) and done first.
Modules import only from those before them: operations, rows, attempt, skb, time_parts, small_queues, link, eevdf, core, cpu, receive, transfer, loss, pool,
requests, arrivals, dns, ways, connect, handshake, messages, server, loop, control, changes, meters. What few scenarios need (most of `bulk`, `udp`, `trouble`, `choices` and
`message_queues`) is compiled for those alone (`optional`).
"""
