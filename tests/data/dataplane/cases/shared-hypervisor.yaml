# Three two-core nodes run on a three-core hypervisor, so their threads, CPU quotas and softirq work
# compete. One node loses power and returns while the others keep working.
netsim: 1
duration: 1s
warmup: 0s
nodes: {m: {role: manager, count: 3, cores: 2, profile: stock}, w: {cores: 2, profile: tuned}}
hypervisors: {h: {cores: 3, nodes: [m-*]}}
outside: {rtt: 1ms, clients: 20}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {replicas: 4, networks: [net], ports: [{published: 8080, target: 80}], resources: {limits: {cpus: 0.9}}, work: {cpu: 5ms, workers: 3}}
load:
  users: {from: outside, to: 'web:8080', rate: {poisson: 400/s}, request_size: 600B, response_size: 70KiB, timeout: 150ms, connection: {pool: 10}}
  up: {from: outside, to: 'web:8080', bulk: 20MB, flows: 3}
---
steps:
- {at: 200ms, CPU_STEAL: m-3, value: 300000}
- {at: 400ms, NODE_DOWN: m-2}
- {at: 600ms, NODE_UP: m-2}
