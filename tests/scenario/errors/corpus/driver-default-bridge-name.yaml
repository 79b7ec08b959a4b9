netsim: 1
nodes: {m: {role: manager}}
containers:
  a: {node: m-1, calls: [{to: b}]}
  b: {node: m-1}
  c: {node: m-1, links: [b], calls: [{to: b}]}
