netsim: 1
nodes: {"my node": {role: manager}}
