# NICs with a low packet rate limit and a burst credit that runs out, in pairs behind hypervisor
# NICs. The switch ports share one small buffer.
netsim: 1
duration: 1s
warmup: 100ms
nodes:
  m: {role: manager, count: 4, cores: 2, nic: {rate: 1Gbit, pps: 30000/s, burst: {baseline: 40Mbit, credit: 2MB}}}
  w: {cores: 2}
hypervisors:
  h: {cores: 4, nodes: [m-1, m-2], nic: {rate: 300Mbit, burst: {baseline: 60Mbit, credit: 1MB}}}
  g: {cores: 4, nodes: [m-3, m-4], nic: {rate: 1Gbit}}
fabric: {latency: 5us, buffer: 300KiB, alpha: 0.5}
outside: {rtt: 1ms, clients: 20}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {replicas: 3, networks: [net], ports: [{published: 8080, target: 80}], work: {cpu: 300us, workers: 8}, calls: [{to: db, response_size: 12KiB, connection: {pool: 4}}]}
  db: {replicas: 3, networks: [net], work: {cpu: 200us, workers: 8}}
load:
  users: {from: outside, to: 'web:8080', rate: {poisson: 200/s}, request_size: 600B, response_size: 70KiB, timeout: 400ms, connection: {pool: 20, requests: 9}}
  copy: {from: db, to: web, bulk: 5MB, flows: 4}
---
steps:
- {at: 500ms, NODE_DOWN: m-2}
- {at: 700ms, NODE_UP: m-2}
