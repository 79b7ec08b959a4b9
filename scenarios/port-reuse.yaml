# A load generator with one address opens 200 connections a second through the mesh: it uses each of the 14,116 ports that its
# kernel takes first again after 71 s, while IPVS remembers the last connection from there for 120 s. Kernels before 5.9
# with conn_reuse_mode 1 drop the SYN that meets the old entry and the client tries again after a second. Kernels since
# then, and Docker's own setting 0, do not: --set nodes.manager.profile=stock
netsim: 1
name: port-reuse
duration: 60s
warmup: 75s
runs: 2
nodes:
  manager: {count: 3, role: manager, cores: 4, profile: profiles/kernel-5.4.yaml}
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
