"""What is done to a running swarm. `injection` makes each fault happen at its time (what a kind of fault does stands in `netsim.scenario.faults`),
`operations` each command of an operator; `targets` finds whom they mean.

What they act on: `power` (machines and daemons) and `bonds` (cables of a card). Who notices outside the swarm: `entry_checks` (a balancer in front)
and `vrrp` (keepalived).
"""
