netsim: 1
nodes: *machines
