"""memberlist and NetworkDB on all nodes: who lives, and where which task runs, as each node believes it.

One event of the clock is a step of a gossip tick (`ticks`), in which compiled code does what is due on each node. A death passes through it in this order:

1. `probes` pings members in turn; who does not answer in any way is suspected.
2. `suspicion` says what a node makes of that, and of each message that it hears: its beliefs (`views`) change, and it sends the news on.
3. `broadcasts` keeps what each node still has to send, and fills packets; `memberlist` sends them, and tells the swarm whom nodes have buried.
4. `attachments` has whose rows are lost by that, and `push_pull` the connections by which a node that comes back is found again.

Rows of tasks spread likewise (`networkdb`). `traffic` says what all of it takes of the links.
"""
