netsim: 1
nodes: {m: {role: manager, count: 2}}
containers:
  a: {node: m-1, networks: {bridge: {ipv4_address: 172.17.0.9}}}
