netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {a: {driver: bridge}}
containers:
  c: {node: m-1, networks: {a: {gw_priority: high}}}
