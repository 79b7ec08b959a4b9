# The addresses of exited tasks are reused. Traffic for the old task is served by another task,
# refused or dropped, whether it comes through the VIP, the routing mesh or a cached DNS answer.
# Each node learns of the change at its own time.
netsim: 1
duration: 1s
warmup: 100ms
nodes: {m: {role: manager, count: 2, cores: 2}}
outside: {rtt: 1ms}
networks: {net: {attachable: true}}
services:
  rr: {replicas: 3, endpoint_mode: dnsrr, networks: [net], work: {cpu: 100us}, calls: [{to: tasks.db, response_size: 12KiB, timeout: 50ms}]}
  db: {replicas: 2, networks: [net], work: {cpu: 100us}}
  sink: {replicas: 2, networks: [net], ports: [{published: 80, target: 80}], work: {cpu: 100us}}
containers: {a: {node: m-1, networks: [net]}, b: {node: m-2, networks: [net]}}
load:
  logs: {from: b, to: sink, rate: {constant: 500/s}, datagram: 300B, flows: 4}
  mesh: {from: outside, to: 'sink:80', rate: {constant: 200/s}, connection: {pool: 4, requests: 5}, timeout: 50ms}
  asks: {from: a, to: rr, rate: {constant: 200/s}, connection: new, timeout: 50ms}
  keeps: {from: b, to: rr, rate: {constant: 200/s}, connection: new, timeout: 50ms, dns: {cache: true}}
  vip: {from: b, to: db, rate: {constant: 200/s}, connection: new, timeout: 50ms}
  one: {from: a, to: rr.2, rate: {constant: 100/s}, connection: new, timeout: 50ms}
  bulk: {from: a, to: tasks.db, bulk: 3MB, flows: 2, start: 700ms}
---
steps:
- {at: -50ms, ADDRESS_REUSED: rr.1, times: [300ms, 350ms], value: 2, network: net}
- {at: -50ms, ADDRESS_REUSED: db.2, times: [100ms, 400ms], network: net, groups: [[db.1]]}
- {at: 100ms, SANDBOX_REMOVED: rr.1}
- {at: 150ms, SANDBOX_REMOVED: db.2}
- {at: 200ms, ADDRESS_REUSED: rr.2, times: [210ms, 0s], value: 1, network: net}
- {at: 300ms, ADDRESS_REUSED: rr.2, times: [0s, 600ms], network: net, groups: [[rr.2]]}
- {at: 350ms, SANDBOX_REMOVED: sink.1}
- {at: 400ms, ADDRESS_REUSED: sink.1, times: [0s, 500ms], network: ingress, groups: [[sink.2]]}
- {at: 400ms, ADDRESS_REUSED: sink.1, times: [0s, 450ms], value: 2, network: net}
- {at: 500ms, BACKEND_REMOVE: sink.2, times: [600ms, 520ms]}
- {at: 600ms, ADDRESS_REUSED: rr.1, times: [700ms, 650ms], network: net, groups: [[rr.3]]}
- {at: 800ms, ADDRESS_REUSED: rr.1, times: [850ms, 900ms], value: 1, network: net}
