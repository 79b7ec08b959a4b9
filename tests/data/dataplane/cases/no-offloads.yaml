# NICs with RFS but without TSO and GRO. Flows are sent with and without software segmentation, and
# are received packet by packet or, behind a tunnel, merged, on the reading thread's core or
# another. Some packets are lost.
netsim: 1
duration: 35ms
warmup: 0s
nodes:
  m: {role: manager, cores: 4, profile: cores.yaml, nic: {rate: 1Gbit, offloads: [rfs]}}
  w: {cores: 3, profile: cores.yaml, nic: {rate: 10Gbit, offloads: [tso, tx-checksum]}}
  x: {cores: 2, profile: cores.yaml, nic: {rate: 10Gbit, offloads: [gro, rx-checksum, rfs]}}
fabric: {latency: 20us, buffer: 60KiB}
outside: {rtt: 2ms, clients: 5}
networks: {net: {driver: overlay, attachable: true}}
services:
  src: {replicas: 3, networks: [net], ports: [{published: 8080, target: 80}], work: {cpu: 100us}}
  raw: {replicas: 3, networks: [host], work: {cpu: 100us}}
containers:
  one: {node: m-1, networks: [host]}
  two: {node: w-1, networks: [host]}
  three: {node: x-1, networks: [net]}
load:
  a: {from: raw, to: one, bulk: 3MB, flows: 3, write_size: 130000B}
  b: {from: raw, to: two, bulk: 3MB, flows: 3, connection: {congestion: bbr}}
  c: {from: src, to: three, bulk: 3MB, flows: 3, connection: {congestion: reno}}
  up: {from: outside, to: 'src:8080', bulk: 3MB, flows: 3}
  asks: {from: three, to: src, rate: {poisson: 300/s}, request_size: 600B, response_size: 70KiB, connection: {pool: 4}, timeout: 30ms}
---
steps:
- {at: 25ms, LINK_STATE: w-1, link: {loss: 0.003}}
