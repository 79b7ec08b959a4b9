# Receive queues use RPS to spread skbs and single packets over all cores, whose backlogs are short.
# One node loses power.
netsim: 1
duration: 15ms
warmup: 0s
nodes:
  m: {role: manager, count: 2, cores: 3, profile: short.yaml, nic: {rate: 10Gbit, rx_queues: 1, offloads: [tso, gro, rps, rx-checksum, tx-checksum]}}
  w: {cores: 2, profile: short.yaml, nic: {rate: 10Gbit, rx_queues: 2, offloads: [tso, rps, tx-checksum]}}
outside: {rtt: 1ms, clients: 30, load_balancer: {nodes: [m-1, w-1]}}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {replicas: 3, networks: [net], ports: [{published: 80, target: 80}, {published: 53, target: 53, protocol: udp}], work: {cpu: 20us, workers: 9}}
containers: {box: {node: w-1, networks: [net]}}
load:
  users: {from: outside, to: 'web:80', rate: {poisson: 20000/s}, request_size: 600B, response_size: 12KiB, connection: new, timeout: 30ms}
  asks: {from: box, to: web, rate: {poisson: 9000/s}, request_size: 5KiB, response_size: 70KiB, connection: {pool: 9}}
  names: {from: outside, to: 'web:53', rate: {poisson: 60000/s}, datagram: 100B, flows: 30}
  up: {from: outside, to: 'web:80', bulk: 9MB, flows: 3}
---
steps:
- {at: 8ms, NODE_DOWN: m-2}
- {at: 9ms, NODE_UP: m-2}
