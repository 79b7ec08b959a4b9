# Three small cloud instances with burstable bandwidth: 5 Gbit/s while they have credit, then 256
# Mbit/s. At 450 req/s with 256 KiB responses, each NIC sends about 0.6 Gbit/s. For two minutes, p50
# latency is 11 ms. Then the credit runs out, queues build up and one request in three times out. A
# one-minute load test would miss this.
# The credit here is 6 GB, as after a busy hour. New instances have more; see docs/machines.md.
netsim: 1
name: cloud-burst
duration: 4m
warmup: 5s
runs: 3
nodes:
  node: {role: manager, count: 3, machine: aws/t3.medium, nic: {qdisc: pfifo_fast, burst: {baseline: 256Mbit, credit: 6GB}}}
outside: {rtt: 10ms}
networks: {shop: {driver: overlay}}
services:
  web:
    replicas: 3
    networks: [shop]
    ports: ["8080:80"]
    work: {cpu: 200us, workers: 64}
    sysctls: {tcp_slow_start_after_idle: 0}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 450/s}, response_size: 256KiB, connection: {pool: 300}, timeout: 5s}
thresholds:
  - users.latency.p50 < 12ms # What a short load test would measure.
  - users.errors < 25% # Averaged over all four minutes.
