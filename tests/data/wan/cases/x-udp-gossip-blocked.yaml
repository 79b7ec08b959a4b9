netsim: 1
description: UDP 7946 of worker-2 is blocked, and TCP 7946 is open. Its task is then updated.
start: cold
warmup: 10s
duration: 120s
swarm: {engine: 28.5.2}
nodes:
  manager: {role: manager, count: 3}
  worker: {count: 2}
networks: {app: {attachable: true}}
services:
  one: {image: {name: 'app:1', shutdown_time: 0s}, networks: [app], endpoint_mode: dnsrr, work: {cpu: 50us}, placement: {constraints: [node.hostname == worker-2]}}
  calm: {image: {name: 'app:1', shutdown_time: 0s}, networks: [app], endpoint_mode: dnsrr, work: {cpu: 50us}, placement: {constraints: [node.hostname == manager-3]}}
containers:
  near: {node: worker-1, networks: [app]}
load:
  new: {from: near, to: one, rate: {constant: 5/s}, timeout: 2s}
  kept: {from: near, to: one, rate: {constant: 5/s}, timeout: 2s, connection: {pool: 12}}
  calm: {from: near, to: calm, rate: {constant: 5/s}, timeout: 2s}
faults:
  - {at: 0s, link: worker-2, loss: 100%, traffic: gossip_udp}
operations:
  - {at: 30s, update: {one: {force: true}}}
