netsim: 1
nodes: {m: {role: manager, count: 2}}
fabric: {vlans: {50: {gateway: false}}}
networks:
  lan: {driver: macvlan, parent: eth0, mode: private}
  relay: {driver: ipvlan, parent: eth0.60, mode: l2-vepa}
  cut: {driver: macvlan, parent: eth0.50}
containers:
  a: {node: m-1, networks: [lan], calls: [{to: b}]}
  b: {node: m-1, networks: [lan]}
  c: {node: m-1, networks: [relay], calls: [{to: d}, {to: e}]}
  d: {node: m-1, networks: [relay]}
  e: {node: m-2, networks: [relay]}
  f: {node: m-1, networks: [cut]}
load:
  x: {from: f, to: outside, rate: {poisson: 1/s}}
