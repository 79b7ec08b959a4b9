"""The control plane: managers, agents, gossip, orchestration, and what breaks them. All of it meets in `swarm.Swarm`.

How a node's death passes through it:

1. `faults` takes its power or its cable, so that the `underlay` lets nothing through; `failover_clock` notes the moment from which all times count.
2. `gossip.probes` asks members in turn and suspects who does not answer; `gossip.memberlist` holds it for dead, at each observer in its own time.
3. `coupling.journal` notes that this observer drops the rows of its tasks (`What.BACKEND_REMOVE`): from then on nothing new goes there from that node.
4. `managers.dispatcher` misses its heartbeats, and the managers call the node down.
5. `managers` make new tasks and find nodes for them, `agents` start them there, and their rows spread by gossip (`gossip.networkdb`).
6. `outcomes` says whether all was whole again, or what stood in the way (`obstacles`).

`simulate` runs it without load; under load `coupling` hands what the journal has to the data plane. `kv` has overlays without swarm mode.
"""
