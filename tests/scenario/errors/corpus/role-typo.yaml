netsim: 1
nodes: {m: {role: manger}}
