netsim: 1
nodes: {m: {role: manager, cpus: 4}}
