netsim: 1
nodes: &n {worker: *n}
