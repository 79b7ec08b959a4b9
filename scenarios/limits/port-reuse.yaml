# A load generator with one IP address opens 200 connections per second through the routing mesh. It
# reuses each of the 14,116 source ports that its kernel prefers after 71 s, but IPVS remembers the
# old connection for 120 s. With conn_reuse_mode=1, kernels before 5.9 drop the new SYN, and the
# client retransmits it after a second. Newer kernels and Docker's setting of 0 avoid this:
#   --set nodes.manager.profile=stock
netsim: 1
name: port-reuse
duration: 60s
warmup: 75s
runs: 2
nodes:
  manager: {count: 3, role: manager, cores: 4, profile: ../profiles/kernel-5.4.yaml}
outside: {clients: 1, rtt: 5ms, load_balancer: {nodes: [manager-1]}}
networks:
  shop: {}
services:
  web: {replicas: 3, networks: [shop], ports: ["8080:80"], work: {cpu: 200us, workers: 16}}
load:
  users: {from: outside, to: "web:8080", rate: {constant: 200/s}, connection: new, timeout: 5s}
thresholds:
  - users.latency.p50 > 1s
  - users.latency.p99 < 1100ms
  - users.errors < 0.1%
