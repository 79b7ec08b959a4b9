# Host-mode ports. The external load balancer removes a port and adds it again, a task exits and its
# node refuses connections, and a node dies.
netsim: 1
duration: 1s
warmup: 100ms
nodes: {m: {role: manager, count: 3, cores: 2}}
outside: {clients: 7, load_balancer: {algorithm: round-robin}}
networks: {net: {}}
services:
  web: {replicas: 3, networks: [net], ports: [{published: 8080, target: 80, mode: host}, {published: 81, target: 81, mode: host}], work: {cpu: 100us}}
load:
  anew: {from: outside, to: 'web:8080', rate: {constant: 200/s}, connection: new, timeout: 50ms}
  kept: {from: outside, to: 'web:81', rate: {constant: 200/s}, connection: {pool: 5, requests: 9}, timeout: 50ms, retries: {max: 2}}
---
variants: [{}, {outside.load_balancer.algorithm: source-hash}]
steps:
- {at: 0s, HOST_PORT_REMOVE: web.1, due: 100ms}
- {at: 0s, HOST_PORT_ADD: web.1, due: 300ms, value: 1}
- {at: 200ms, TASK_EXITED: web.2}
- {at: 210ms, SANDBOX_REMOVED: web.2}
- {at: 400ms, HOST_PORT_REMOVE: web.2, due: 450ms}
- {at: 500ms, NODE_DOWN: m-3}
- {at: 600ms, EXTERNAL_LB_REMOVE: m-3}
- {at: 700ms, HOST_PORT_REMOVE: web.1, due: 800ms}
- {at: 900ms, EXTERNAL_LB_ADD: m-3}
