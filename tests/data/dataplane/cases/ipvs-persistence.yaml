# Clients with IPVS persistence, while one task's weight drops to 0 and another task exits and
# returns, on kernels that drop entries at random. A connection to a task that no longer listens is
# refused, and its entry stays in the CLOSE state.
netsim: 1
duration: 3s
warmup: 0s
nodes: {m: {role: manager, count: 2, cores: 2, profile: old.yaml}}
outside: {clients: 7}
networks: {net: {driver: overlay}}
services:
  web: {replicas: 3, networks: [net], ports: [{published: 8080, target: 80}], ipvs: {persistence: 100ms}, work: {cpu: 100us}}
  api: {replicas: 3, networks: [net], ipvs: {scheduler: wlc, persistence: 1h}, work: {cpu: 100us}}
load:
  anew: {from: outside, to: 'web:8080', rate: {constant: 40/s}, request_size: 600B, response_size: 600B, connection: new, timeout: 2s}
  kept: {from: web, to: api, rate: {constant: 100/s}, request_size: 600B, response_size: 600B, connection: {pool: 2, requests: 9}, timeout: 2s}
---
steps:
- {at: 400ms, BACKEND_WEIGHT: web.1}
- {at: 600ms, TASK_STOPPING: api.2}
- {at: 900ms, BACKEND_REMOVE: api.2}
- {at: 1500ms, BACKEND_WEIGHT: web.1, value: 1}
