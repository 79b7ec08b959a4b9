# Without a worker limit, there are far more threads than cores. A container exits and restarts
# under this load.
netsim: 1
duration: 400ms
warmup: 20ms
nodes: {m: {role: manager, count: 2, cores: 2, profile: stock}}
outside: {rtt: 1ms, clients: 20}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {networks: [net], ports: [{published: 8080, target: 80}], work: {cpu: {exponential: {mean: 4ms}}}, calls: [{to: box}]}
containers: {box: {node: m-1, networks: [net], ports: ['9090:90'], work: {cpu: 5ms, io_wait: 1ms}}}
load:
  users: {from: outside, to: 'web:8080', rate: {poisson: 1500/s}, connection: {pool: 400}}
  own: {from: outside, to: 'box:9090', rate: {poisson: 800/s}, timeout: 100ms, connection: {pool: 400}}
---
steps:
- {at: 100ms, TASK_EXITED: box}
- {at: 205ms, TASK_RESTARTED: box}
