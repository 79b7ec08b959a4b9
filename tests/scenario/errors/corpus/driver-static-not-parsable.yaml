netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {lan: {driver: bridge, subnet: 10.5.0.0/24}}
containers:
  f: {node: m-2, networks: {lan: {ipv4_address: 10.5.0}}}
