netsim: 1
nodes: {m: {role: manager, count: 2}}
containers: {outside: {node: m-1}}
