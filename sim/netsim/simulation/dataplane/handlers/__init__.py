"""What happens to requests and packets, in functions that run as machine code, and that plain Python runs as they stand.

``run`` is the memory (`netsim.simulation.dataplane.tables`); ``run.attempts[attempt_id]`` is a row of it. An event is an operation (`operations`) with three
numbers; `loop` takes one after the other, and what follows from it at the same time is put on a stack (`rows.push`) and done first.
Python calls those that are marked ``@entry_point``, by `netsim.simulation.dataplane.memory.Memory.call`: starts, `changes` of the swarm, and `meters`.
In large swarms `lookahead` fetches the rows of the next events. What few scenarios need (most of `bulk`, `udp`, `trouble`, `choices` and
`message_queues`) is compiled for those alone (`optional`).
"""
