netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {a: {attachable: true, subnet: 10.5.0.0/24}}
containers:
  c: {node: m-1, networks: {a: {ipv4_address: 10.5.0.9}}}
  d: {node: m-2, networks: {a: {ipv4_address: 10.5.0.9}}}
