netsim: 2
nodes: {worker: {role: manager}}
