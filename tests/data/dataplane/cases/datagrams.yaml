# Datagrams go to a routing mesh port (some before the first has created a conntrack entry), to a
# VIP and to an external host. Receive buffers, a NIC ring and a slow port overflow. The receiver
# calls another service.
netsim: 1
duration: 200ms
warmup: 20ms
nodes: {m: {role: manager, count: 2, cores: 2, profile: stock, nic: {rate: 1Gbit, ring: 64}}, w: {cores: 2, profile: tight.yaml, nic: {rate: 10Mbit}}}
fabric: {latency: 5us, buffer: 20KB}
outside: {rtt: 20ms, clients: 3, load_balancer: {nodes: [m-1, m-2]}}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {replicas: 2, networks: [net], placement: {constraints: [node.role == manager]}, ports: [{published: 53, target: 53, protocol: udp}], work: {cpu: {exponential: {mean: 100us}}, workers: 1, receive_buffer: 4000B}}
  asks: {replicas: 2, networks: [net], work: {cpu: 20us, io_wait: 100us, workers: 1, blocking: false}, calls: [{to: db, response_size: 600B}]}
  db: {replicas: 2, networks: [net], work: {cpu: 50us}}
containers: {box: {node: m-1, networks: [net]}, slow: {node: w-1, networks: [net]}, bulk: {node: m-2, networks: [net]}}
load:
  out: {from: outside, to: 'web:53', rate: {poisson: 9000/s}, datagram: 600B, flows: 3}
  ins: {from: box, to: web, rate: {constant: 5000/s}, datagram: 1000B, flows: 2}
  calls: {from: box, to: asks, rate: {poisson: 2000/s}, datagram: 10B, flows: 2}
  go: {from: web, to: outside, rate: {lognormal: {rate: 5000/s, cv: 3}}, datagram: 1000B, flows: 2, start: 10ms}
  down: {from: box, to: slow, rate: {poisson: 2000/s}, datagram: 1200B}
  many: {from: slow, to: db, rate: {poisson: 500/s}, datagram: 100B, flows: 9}
  flood: {from: outside, to: 'web:53', rate: {poisson: [[0s, 0/s], [100ms, 0/s], [100ms, 900000/s], [106ms, 900000/s], [106ms, 0/s]]}, datagram: 1B, flows: 40}
  up: {from: box, to: bulk, bulk: 5MB}
---
steps:
- {at: 125ms, LINK_STATE: w-1, link: {loss: 0.003}}
