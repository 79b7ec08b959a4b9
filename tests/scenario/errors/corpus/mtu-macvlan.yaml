netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {a: {driver: macvlan, parent: eth0, mtu: 9000}}
containers:
  c: {node: m-1, networks: [a]}
  d: {node: m-2, networks: [a]}
