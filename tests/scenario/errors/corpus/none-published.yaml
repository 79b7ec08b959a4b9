netsim: 1
nodes: {m: {role: manager, count: 2}}
containers:
  a: {node: m-1, networks: [none], ports: [8080:80]}
