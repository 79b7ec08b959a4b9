# Background threads run alongside requests, some under a CPU limit. Their tasks start, exit and
# restart, which also costs dockerd CPU time.
netsim: 1
duration: 600ms
warmup: 50ms
nodes: {m: {role: manager, count: 2, cores: 2, profile: stock}}
outside: {rtt: 1ms, clients: 20}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {replicas: 2, networks: [net], ports: [{published: 8080, target: 80}], work: {cpu: {exponential: {mean: 2ms}}, workers: 8, background_threads: 1}}
  db: {replicas: 2, networks: [net], work: {background_threads: 2}, resources: {limits: {cpus: 0.7}}}
containers: {box: {node: m-1, networks: [net], work: {background_threads: 1}}}
load:
  users: {from: outside, to: 'web:8080', rate: {poisson: 300/s}, request_size: 600B, response_size: 12KiB, timeout: 200ms, connection: {pool: 20}}
---
steps:
- {at: 50ms, begin: db.1}
- {at: 55ms, DOCKERD_WORK: m-2, value: 30000000000}
- {at: 55ms, DOCKERD_WORK: m-2, value: 7000000000}
- {at: 60ms, TASK_LISTENING: db.1x}
- {at: 100ms, TASK_EXITED: box}
- {at: 150ms, CPU_STEAL: m-1, value: 300000}
- {at: 205ms, TASK_RESTARTED: box}
- {at: 250ms, TASK_EXITED: db.2}
- {at: 290ms, DOCKERD_WORK: m-2, value: 50000000000}
- {at: 300ms, NODE_DOWN: m-2}
- {at: 500ms, NODE_UP: m-2}
