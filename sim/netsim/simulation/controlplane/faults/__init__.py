"""Faults and operations, and the components outside the swarm that react to them.

`injection` runs the scenario's faults and `operations` its operator commands; `targets` resolves
the nodes and tasks that they name. They act through `power` (hosts and daemons) and `bonds` (bonded
NICs). `lb_health_checks` models the external load balancer, and `vrrp` models keepalived.
"""
