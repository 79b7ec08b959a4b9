# The sandbox of one of two tasks is removed while it has open connections. The clients are not
# notified.
netsim: 1
duration: 1s
warmup: 0s
nodes: {m: {role: manager, count: 2, cores: 2, profile: stock}}
networks: {net: {driver: overlay, attachable: true}}
services: {web: {replicas: 2, networks: [net], work: {cpu: 100us}}}
containers: {box: {node: m-1, networks: [net]}}
load:
  kept: {from: box, to: web, rate: {constant: 200/s}, request_size: 600B, response_size: 70KiB, connection: {pool: 8}, timeout: 100ms}
---
steps:
- {at: 500ms, SANDBOX_REMOVED: web.1}
