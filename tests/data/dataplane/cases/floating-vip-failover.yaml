# The holder of a floating VIP dies, the VIP is unassigned for a while, a second node takes it, and
# the first takes it back. This interrupts pooled connections, large responses, uploads and TLS
# handshakes.
netsim: 1
duration: 4s
warmup: 0s
nodes: {m: {role: manager, count: 3, cores: 2, nic: {rate: 1Gbit}}}
outside: {rtt: 20ms, clients: 20, load_balancer: {nodes: [m-1, m-2], vrrp: {priorities: {m-1: 150}}}}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {replicas: 3, networks: [net], ports: [{published: 8080, target: 80}, {published: 53, target: 53, protocol: udp}], work: {cpu: 300us, workers: 8}, calls: [{to: db, response_size: 12KiB, connection: {pool: 4}}]}
  db: {replicas: 2, networks: [net], work: {cpu: 200us, workers: 8}}
load:
  told: {from: outside, to: 'web:53', rate: {poisson: 400/s}, datagram: 500B, flows: 7}
  kept: {from: outside, to: 'web:8080', rate: {poisson: 80/s}, request_size: 600B, response_size: 100KiB, timeout: 2500ms, connection: {pool: 20}}
  anew: {from: outside, to: 'web:8080', rate: {poisson: 80/s}, request_size: 70KiB, response_size: 600B, timeout: 2500ms, connection: {requests: 1, tls: true}}
  up: {from: outside, to: 'web:8080', bulk: 60MB, flows: 4}
  out: {from: web, to: outside, rate: {poisson: 100/s}, request_size: 600B, response_size: 70KiB, connection: {pool: 4}}
---
steps:
- {at: 0s, FLOATING_VIP_MOVED: m-1}
- {at: 0s, EXTERNAL_LB_REMOVE: m-2}
- {at: 0s, EXTERNAL_LB_REMOVE: m-3}
- {at: 1s, NODE_DOWN: m-1}
- {at: 1s, FLOATING_VIP_MOVED: ''}
- {at: 1790ms, EXTERNAL_LB_ADD: m-2}
- {at: 1790ms, EXTERNAL_LB_REMOVE: m-1}
- {at: 1800ms, FLOATING_VIP_MOVED: m-2}
- {at: 2200ms, NODE_UP: m-1}
- {at: 2500ms, EXTERNAL_LB_ADD: m-1}
- {at: 2500ms, EXTERNAL_LB_REMOVE: m-2}
- {at: 2510ms, FLOATING_VIP_MOVED: m-1}
- {at: 3s, FLOATING_VIP_MOVED: m-3}
