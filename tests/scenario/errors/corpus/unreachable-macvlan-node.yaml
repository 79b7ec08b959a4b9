netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {v: {driver: macvlan, parent: eth0}}
containers:
  a: {node: m-1, networks: [v]}
load: {u: {from: m-1, to: a, rate: 1/s}}
