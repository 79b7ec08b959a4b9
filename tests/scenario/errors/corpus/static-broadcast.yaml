netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {a: {driver: bridge, subnet: 10.5.0.0/24}}
containers:
  c: {node: m-1, networks: {a: {ipv4_address: 10.5.0.255}}}
  d: {node: m-1, networks: {a: {ipv4_address: 10.5.0.1}}}
