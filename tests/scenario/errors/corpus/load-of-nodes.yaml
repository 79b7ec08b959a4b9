netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {br: {driver: bridge}, mac: {driver: macvlan, parent: eth0}}
containers:
  a: {node: m-1, networks: [br], ports: [{published: 81, target: 80}]}
  b: {node: m-1, networks: [br]}
  c: {node: m-1, networks: [mac]}
load:
  node: {from: b, to: m-2, rate: 1/s}
  port: {from: m-1, to: "a:82", rate: 1/s}
  none: {from: m-2, to: "b:80", rate: 1/s}
  from-b: {from: b, to: "localhost:81", rate: 1/s}
