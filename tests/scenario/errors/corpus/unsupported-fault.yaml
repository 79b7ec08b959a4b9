netsim: 1
nodes:
  m: {role: manager, count: 1}
  worker: {count: 2, labels: {rack: [a, b]}}
networks: {shop: {}}
services:
  web: {networks: [shop], ports: ["8080:80"]}
  db: {networks: [shop], endpoint_mode: dnsrr, ports: [{published: 90, target: 90, mode: host}]}
  h: {networks: [host]}
load:
  hosted: {from: db, to: h, rate: 10/s}
  users: {from: outside, to: "web:8080", rate: 10/s}
  inside: {from: db, to: "web:8080", rate: 10/s}
  local: {from: worker-1, to: "db:90", rate: 10/s}
faults:
  - {at: 30s, crash: rack=c, for: 60s}
  - {at: 30s, link_down: rack=a}
operations:
  - {at: 20s, update: {web: {ports: ["8081:80"]}}}
