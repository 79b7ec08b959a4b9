# Processes on the nodes call a bridge address, the routing mesh, and a published port through the
# node's address, through loopback and from another node. Containers call a server in a node's own
# namespace. One calling node dies.
netsim: 1
duration: 500ms
warmup: 0s
nodes: {n: {role: manager, count: 2, cores: 2, nic: {rate: 1Gbit}}}
networks: {br: {driver: bridge}, ov: {driver: overlay}}
services:
  web: {replicas: 3, networks: [ov], ports: [{published: 8080, target: 80}], work: {cpu: 300us, workers: 4}}
containers:
  a: {node: n-1, networks: [br], ports: [{published: 81, target: 80}], work: {cpu: 200us}, calls: [{to: h, response_size: 12KiB}]}
  b: {node: n-1, networks: [br], work: {cpu: 50us}}
  h: {node: n-2, networks: [host], work: {cpu: 50us}}
load:
  direct: {from: n-1, to: b, rate: {poisson: 200/s}, response_size: 70KiB}
  own: {from: n-1, to: 'a:81', rate: {poisson: 200/s}, connection: new}
  far: {from: n-2, to: 'a:81', rate: {poisson: 200/s}, timeout: 100ms, connection: {pool: 4}}
  proxy: {from: n-1, to: 'localhost:81', users: 3}
  mesh: {from: n-2, to: 'web:8080', rate: {poisson: 300/s}, response_size: 20KiB, connection: {requests: 1}}
  local: {from: n-1, to: 'localhost:8080', rate: {poisson: 300/s}, connection: {pool: 5, requests: 7, tls: true}}
  out: {from: b, to: h, bulk: 3MB, flows: 2}
  in: {from: n-1, to: b, bulk: 3MB, flows: 2}
---
steps:
- {at: 300ms, NODE_DOWN: n-2}
- {at: 400ms, NODE_UP: n-2}
