# Two racks at two sites, with three spines that have small port buffers. Responses and transfers
# cross the fabric and overflow the uplinks, and a node dies while its skbs are between switches.
netsim: 1
duration: 1s
warmup: 0s
nodes: {m: {role: manager, count: 4, cores: 2, labels: {rack: [a, b], site: [x, y]}, nic: {rate: 1Gbit}}}
fabric: {latency: 5us, leaf_spine: {spines: 3, uplink: 300Mbit, buffer: 100KiB}, wan: {latency: 2ms, rate: 500Mbit, buffer: 200KiB}}
outside: {rtt: 1ms, clients: 20}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {replicas: 2, networks: [net], ports: [{published: 8080, target: 80}], placement: {constraints: [node.labels.rack == a]}, work: {cpu: 500us, workers: 8}, calls: [{to: db, response_size: 70KiB, connection: {pool: 4}}]}
  db: {replicas: 2, networks: [net], placement: {constraints: [node.labels.rack == b]}, work: {cpu: 300us, workers: 8}}
load:
  users: {from: outside, to: 'web:8080', rate: {poisson: 300/s}, request_size: 600B, response_size: 12KiB, timeout: 200ms, connection: {pool: 20, requests: 9}}
  copy: {from: db, to: web, bulk: 20MB, flows: 4}
---
steps:
- {at: 200ms, PARTITION: '', groups: [[m-1, m-3], [m-2, m-4]]}
- {at: 260ms, PARTITION: ''}
- {at: 300ms, LINK_STATE: m-1, link: {loss: 0.05, delay_ps: 100000000}}
- {at: 500ms, NODE_DOWN: m-2}
- {at: 700ms, NODE_UP: m-2}
