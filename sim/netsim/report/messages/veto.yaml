# Why a change was not tried: clauses that follow "because".
unsafe: it could lose data or repeat work, or it alters a service that netsim only assumes
invalid: the scenario would not be valid with it
needs_its_node: Swarm could then move {{ service }}, which needs something on its only node
moves_data: Swarm could then move {{ service }} away from its data
memory: the nodes have too little memory for it
evades_fault: it only moves {{ service }} away from the fault, and the loss of its new node would do the same harm
same_outage: the outage would stay, or only move to another node
overload: the remaining nodes would still be overloaded
same_zone: the new managers would be lost in the same event
new_service: it needs a service that the stack does not have
clients: it changes the clients, and not the swarm
not_worth: too little harm is left to justify its cost
similar: it is too like an earlier recommendation, or costs more
hardware: only a goal that was asked for justifies new hardware
manual: a patch cannot make it
not_sizing: it does not size a service
constraints: your constraints say where the service belongs
purchase: only a more even load can replace the nodes that the plan tries to save
