netsim: 1
nodes: {m: {role: manager, count: 2}}
containers:
  a: {node: m-1, ports: [8080:80]}
  b: {node: m-1, ports: [8080:81]}
