netsim: 1
nodes: {m: {role: manager, count: 99999999999}}
