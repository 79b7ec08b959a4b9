# An overlay network that runs out of IP addresses. The default pool gives it a /24 with 254
# addresses. It needs 283: an agent task and a load balancer on each of 120 nodes, 40 web tasks, two
# VIPs and the gateway. The last tasks stay pending forever.
# `netsim check` reports the problem, and `netsim run` exits with code 4 unless you pass
# --ignore-limits. To fix it: --set networks.shop.subnet=10.20.0.0/23
netsim: 1
name: address-exhaustion
duration: 5s
warmup: 1s
runs: 2
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 117}
networks:
  shop: {driver: overlay}
services:
  agent: {mode: global, networks: [shop]}
  web: {replicas: 40, networks: [shop], ports: ["8080:80"], work: {cpu: 2ms}}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 200/s}, request_size: 600B, response_size: 12KiB, timeout: 2s}
thresholds:
  - users.errors < 1%
