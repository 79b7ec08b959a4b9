netsim: 1
nodes: {}
