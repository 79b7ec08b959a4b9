# Bulk transfers in the sender's transmit queues: sharing a NIC, with a short ring, on a lossy link,
# from a node that loses power, with a pacing congestion control, and on routed paths, where the
# queue limit does not apply.
netsim: 1
duration: 130ms
warmup: 0s
nodes:
  m: {role: manager, count: 2, cores: 2, profile: tuned, nic: {rate: 100Mbit, ring: 64}}
  w: {cores: 2, profile: narrow.yaml, nic: {rate: 1Gbit, bond: {links: 2}}}
fabric: {latency: 100us, buffer: 400KiB}
outside: {rtt: 4ms, clients: 5}
networks: {net: {driver: overlay, attachable: true}, br: {driver: bridge}}
services:
  web: {replicas: 3, networks: [net], ports: [{published: 80, target: 80}], work: {cpu: 50us, workers: 9}}
containers: {a: {node: m-1, networks: [net]}, b: {node: m-2, networks: [net]}, c: {node: w-1, networks: [net]}, r: {node: m-1, networks: [br]}}
load:
  one: {from: a, to: b, bulk: 1GB, flows: 5}
  two: {from: a, to: c, bulk: 1GB, flows: 2, connection: {congestion: bbr}}
  far: {from: c, to: b, bulk: 1GB, flows: 4, connection: {congestion: reno}}
  out: {from: r, to: outside, bulk: 1GB, flows: 2}
  down: {from: outside, to: 'web:80', rate: {poisson: 30/s}, request_size: 600B, response_size: 300KiB, connection: {pool: 9}, timeout: 90ms}
  asks: {from: a, to: web, rate: {poisson: 300/s}, request_size: 600B, response_size: 70KiB, connection: {pool: 4}}
  names: {from: a, to: b, rate: {poisson: 900/s}, request_size: 100B, response_size: 20KiB, connection: new}
  voice: {from: b, to: c, rate: {constant: 500/s}, datagram: 172B, flows: 9}
---
variants: [{}, {nodes.m.nic.qdisc: fq_codel, nodes.w.nic.qdisc: fq_codel}]
steps:
- {at: 30ms, LINK_STATE: m-1, link: {loss: 0.01}}
- {at: 60ms, LINK_STATE: m-1, link: {}}
- {at: 80ms, NODE_DOWN: m-1}
- {at: 120ms, NODE_UP: m-1}
