"""memberlist and NetworkDB: each node's view of which nodes are alive and where tasks run.

`loop` runs one SimPy event for each step of the gossip interval (`ticks`). In each step, compiled
code does the work that is due on all nodes. A node failure passes through it in this order:

1. `probes` pings the members in turn and suspects those that do not respond.
2. `suspicion` updates a node's beliefs (`views`) from its probes and from incoming messages.
3. `broadcasts` queues the resulting messages and fills the packets that `memberlist` sends.
4. `attachments` tracks which NetworkDB entries a node loses when it declares another node dead,
   and `push_pull` finds nodes that come back.

`networkdb` spreads the entries of tasks in `table_packets`, and `backend_views` turns them into
load balancer updates for the data plane. `traffic` computes the bandwidth that gossip uses. `joins`
has the waits of nodes that join the cluster or a network.
"""
