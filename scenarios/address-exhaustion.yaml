# Not enough addresses: the swarm's pool gives the overlay a /24. 120 nodes with an agent and a load balancer each,
# 40 web tasks, 2 virtual addresses and the gateway want 283 of 254, so the last tasks stay pending for ever.
# `netsim check` says so with the line; `netsim run` refuses (exit code 4) unless it is told --ignore-limits.
# The remedy is in the message: --set networks.shop.subnet=10.20.0.0/23 runs.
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
