# A container leaves its network while it writes responses that exceed the socket buffer. Nothing is
# in flight until the client times out and the worker is notified.
netsim: 1
duration: 300ms
warmup: 0s
nodes: {m: {role: manager, count: 2, cores: 2, profile: tuned, nic: {rate: 10Gbit}}}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {replicas: 2, networks: [net], work: {cpu: 1ms, workers: 3}}
containers:
  box: {node: m-1, networks: [net]}
load:
  w0: {from: web, to: 'box', users: 9, think_time: {exponential: {mean: 10ms}}, response_size: 3MiB, connection: {pool: 2, idle: 50ms}, timeout: 2ms}
  w1: {from: web, to: 'box', rate: 50/s, response_size: 1MiB, connection: new, timeout: 20ms}
---
steps:
- {at: 12ms, NETWORK_DISCONNECT: box, network: net}
- {at: 13ms, begin: web.1}
- {at: 60ms, NETWORK_CONNECT: box, network: net}
- {at: 90ms, NETWORK_DISCONNECT: box, network: net}
