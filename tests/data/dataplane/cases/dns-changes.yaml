# DNS records are added and removed on each node at its own time. The case covers a dnsrr service,
# lookups of individual tasks, a VIP that temporarily has no task, and clients that cache answers.
netsim: 1
duration: 1s
warmup: 100ms
nodes: {m: {role: manager, count: 2, cores: 2}}
networks: {net: {attachable: true}}
services:
  rr: {replicas: 3, endpoint_mode: dnsrr, networks: [net], work: {cpu: 100us}, calls: [{to: tasks.db, response_size: 12KiB, timeout: 50ms}]}
  db: {replicas: 2, networks: [net], work: {cpu: 100us}}
containers: {a: {node: m-1, networks: [net]}, b: {node: m-2, networks: [net]}}
load:
  asks: {from: a, to: rr, rate: {constant: 200/s}, connection: new, timeout: 50ms}
  keeps: {from: b, to: rr, rate: {constant: 200/s}, connection: new, timeout: 50ms, dns: {cache: true}}
  vip: {from: b, to: db, rate: {constant: 200/s}, connection: new, timeout: 50ms}
  one: {from: a, to: rr.2, rate: {constant: 100/s}, connection: new, timeout: 50ms}
  bulk: {from: a, to: tasks.db, bulk: 3MB, flows: 2, start: 700ms}
---
steps:
- {at: -50ms, BACKEND_REMOVE: rr.1, times: [100ms, 200ms]}
- {at: 200ms, BACKEND_WEIGHT: rr.2, times: [300ms, 250ms]}
- {at: 250ms, BACKEND_WEIGHT: rr.3, times: [350ms, 350ms]}
- {at: 260ms, BACKEND_WEIGHT: db.1, times: [300ms, 300ms]}
- {at: 270ms, BACKEND_REMOVE: db.1, times: [400ms, 500ms]}
- {at: 280ms, BACKEND_REMOVE: db.2, times: [450ms, 500ms]}
- {at: 600ms, BACKEND_ADD: rr.1, times: [610ms, 640ms], value: 1}
- {at: 600ms, BACKEND_ADD: db.1, times: [650ms, 620ms], value: 1}
- {at: 650ms, SANDBOX_REMOVED: rr.1}
- {at: 900ms, NODE_DOWN: m-2}
