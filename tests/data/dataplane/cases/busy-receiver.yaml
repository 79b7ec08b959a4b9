# Work that takes several time slices on one core, a listen backlog of one, and transfers over a
# lossy link to a receiver that is too busy to read.
netsim: 1
duration: 1s
warmup: 0s
nodes: {m: {role: manager, cores: 1, profile: stock}}
outside: {rtt: 4ms, clients: 20}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {networks: [net], ports: [{published: 8080, target: 80}], work: {cpu: 7ms, workers: 3, backlog: 1}}
  sink: {networks: [net], ports: [{published: 8081, target: 80}]}
load:
  anew: {from: outside, to: 'web:8080', users: 12, think_time: 5ms, request_size: 600B, response_size: 600B, connection: new, timeout: 150ms}
  up: {from: outside, to: 'web:8080', bulk: 3333333B, flows: 4}
  short: {from: outside, to: 'sink:8081', bulk: 100KB, flows: 9, start: 100ms}
  down: {from: web, to: outside, bulk: 1MB, flows: 2}
---
steps:
- {at: 250ms, LINK_STATE: m-1, link: {loss: 0.03}}
