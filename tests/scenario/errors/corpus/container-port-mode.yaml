netsim: 1
nodes: {m: {role: manager, count: 2}}
containers:
  a: {node: m-1, ports: [{published: 8080, target: 80, mode: ingress}]}
