# Transfers with each congestion control algorithm share a port with a small buffer and also suffer
# random loss. They last long enough to pass through every phase.
netsim: 1
duration: 3s
warmup: 0s
nodes:
  m: {role: manager, cores: 4, profile: tuned, nic: {rate: 1Gbit}}
  w: {cores: 4, profile: tuned, nic: {rate: 100Mbit}}
fabric: {latency: 4ms, buffer: 150KiB}
networks: {net: {driver: overlay, attachable: true}}
services:
  src: {networks: [net], placement: {constraints: [node.role == manager]}}
  dst: {networks: [net], placement: {constraints: [node.role == worker]}, work: {cpu: 1ms}}
load:
  cubic: {from: src, to: dst, bulk: 1GB, connection: {congestion: cubic}}
  reno: {from: src, to: dst, bulk: 1GB, connection: {congestion: reno}}
  bbr: {from: src, to: dst, bulk: 1GB, connection: {congestion: bbr}}
  kept: {from: src, to: dst, users: 2, think_time: 70ms, request_size: 300KiB, response_size: 300KiB, connection: {pool: 1, congestion: bbr}}
  asks: {from: src, to: dst, users: 2, think_time: 300ms, request_size: 300KiB, response_size: 300KiB, connection: {pool: 2, congestion: reno}}
---
steps:
- {at: 1500ms, LINK_STATE: m-1, link: {loss: 0.002}}
