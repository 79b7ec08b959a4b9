netsim: 1
nodes: {m: {role: manager, count: 2}}
containers:
  a: {node: m-1, links: [b]}
  b: {node: m-2}
