netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {br: {driver: bridge}, mac: {driver: macvlan, parent: eth0}, in: {driver: bridge, internal: true}}
containers:
  a: {node: m-1, networks: [br], ports: [{published: 81, target: 80}]}
  b: {node: m-1, networks: [br]}
  c: {node: m-1, networks: [mac]}
  d: {node: m-1, networks: [in]}
  h: {node: m-2, networks: [host]}
load:
  far: {from: m-2, to: b, rate: 1/s}
  own: {from: m-1, to: c, rate: 1/s}
  lost: {from: m-2, to: "localhost:81", rate: 1/s}
  shut: {from: d, to: h, rate: 1/s}
