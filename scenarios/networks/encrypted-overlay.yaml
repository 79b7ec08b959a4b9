# The cost of encryption: four parallel transfers over a plain overlay (MTU 1450) and over an
# encrypted one (MTU 1424), on separate nodes. ESP handles packets one at a time, so the sender
# loses segmentation offload and spends CPU time on every packet. Compare the nodes' CPU usage and
# the stages esp.encrypt, esp.decrypt and gso.segment.
netsim: 1
name: encrypted-overlay
duration: 2s
warmup: 200ms
runs: 3
nodes:
  manager: {count: 3, role: manager, cores: 2}
  plain: {count: 2, cores: 4, nic: {rate: 10Gbit}}
  secret: {count: 2, cores: 4, nic: {rate: 10Gbit}}
networks:
  open: {driver: overlay}
  sealed: {driver: overlay, encrypted: true}
services:
  reader: {networks: [open], placement: {constraints: [node.hostname == plain-1]}}
  store: {networks: [open], placement: {constraints: [node.hostname == plain-2]}, work: {cpu: 100us}}
  sealed-reader: {networks: [sealed], placement: {constraints: [node.hostname == secret-1]}}
  sealed-store: {networks: [sealed], placement: {constraints: [node.hostname == secret-2]}, work: {cpu: 100us}}
load:
  plain: {from: reader, to: store, users: 4, think_time: 0s, request_size: 400B, response_size: 1MiB}
  encrypted: {from: sealed-reader, to: sealed-store, users: 4, think_time: 0s, request_size: 400B, response_size: 1MiB}
thresholds:
  - plain.throughput > 700/s
  - encrypted.throughput > 250/s
