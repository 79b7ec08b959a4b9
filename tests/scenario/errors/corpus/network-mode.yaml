netsim: 1
nodes: {m: {role: manager, count: 2}}
containers:
  c: {node: m-1, network_mode: host, networks: [bridge]}
