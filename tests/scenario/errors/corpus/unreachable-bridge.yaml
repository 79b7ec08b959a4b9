netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {local: {driver: bridge}, shut: {driver: bridge, icc: false}, in: {driver: bridge, internal: true}}
containers:
  a: {node: m-1, networks: [local], calls: [{to: b}]}
  b: {node: m-2, networks: [local]}
  c: {node: m-1, networks: [shut], calls: [{to: d}]}
  d: {node: m-1, networks: [shut]}
  e: {node: m-1, networks: [in]}
load:
  y: {from: e, to: outside, rate: {poisson: 1/s}}
