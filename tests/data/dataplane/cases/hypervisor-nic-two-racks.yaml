# The nodes of one hypervisor are labeled with two different racks. The hypervisor's NIC still has
# one switch port, which belongs to only one shared buffer.
netsim: 1
seed: 0
duration: 300ms
warmup: 0s
nodes: {m: {role: manager, count: 2, cores: 1, profile: stock, labels: {rack: [a, b], site: [x, y]}, nic: {rate: 1Gbit, ring: 8, rx_queues: 1, mtu: 1500}}}
hypervisors: {h: {cores: 4, nodes: [m-2, m-1], nic: {rate: 100Mbit}}}
fabric: {latency: 0s, buffer: 4KiB, leaf_spine: {spines: 1, uplink: 20Mbit, buffer: 4KiB}, alpha: 1}
outside: {rtt: 0s, clients: 5, load_balancer: {algorithm: round-robin}}
networks: {net: {driver: overlay, attachable: true}}
services:
  web: {replicas: 1, networks: [net], ipvs: {scheduler: rr, flags: []}, ports: [{published: 8080, target: 80, mode: ingress}], work: {cpu: 0s, io_wait: 0s, workers: 1, blocking: false, backlog: 1}, calls: []}
  api: {replicas: 1, networks: [net], ipvs: {scheduler: rr, flags: []}, work: {cpu: 0s, io_wait: 0s, workers: 1, blocking: false, backlog: 1}, calls: []}
  db: {replicas: 1, networks: [net], ipvs: {scheduler: rr, flags: []}, work: {cpu: 0s, io_wait: 0s, workers: 1, blocking: false, backlog: 1}, calls: []}
containers:
  box: {node: m-1, networks: [net]}
load:
  w0: {from: outside, to: 'web:8080', bulk: 100KB, flows: 1, start: 0s}
  w1: {from: db, to: 'outside', bulk: 100KB, flows: 2, start: 0s}
