# A connection is idle for between one and two retransmission timeouts between large requests. The
# random cases are too short to cover this often.
netsim: 1
seed: 1
duration: 2s
warmup: 0s
nodes: {m: {role: manager, count: 2, cores: 2, profile: stock}}
outside: {rtt: 20ms, clients: 1}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {replicas: 1, networks: [net], ports: [{published: 8080, target: 80}], work: {cpu: 100us}}
load:
  rests: {from: outside, to: 'web:8080', users: 1, think_time: 300ms, request_size: 300KiB, response_size: 300KiB, connection: {pool: 1}}
