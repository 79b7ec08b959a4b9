netsim: 1
nodes: {m: {role: manager, count: 2}}
fabric: {vlans: {50: {gateway: true}}}
networks: {n: {driver: macvlan, parent: eth0.60}}
containers:
  a: {node: m-1, networks: [n]}
  b: {node: m-2, networks: [n], calls: [{to: a}]}
