"""Faults and operations, and the components outside the swarm that react to them.

`injection` runs the scenario's faults and `operations` its operator commands; `targets` resolves
the nodes and tasks that they name. `active` derives the state of the swarm from the faults in
force, with `power` (hosts and daemons), `bonds` (bonded NICs) and `link_quality` (loss and delay).
`vrrp` models keepalived.
"""
