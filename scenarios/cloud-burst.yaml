# Three small cloud instances whose cards send 5 Gbit/s while burst credit is left and 256 Mbit/s after it. At 450/s with
# answers of 256 KiB each card sends about 0.6 Gbit/s, so for two minutes all is well: half of the requests take 11 ms. Then
# the credit is gone and 256 Mbit/s pass: queues, timeouts, one request in six lost. A load test of one minute never
# sees this. The credit here is 6 GB, as after a busy hour; new instances have more (docs/machines.md).
netsim: 1
name: cloud-burst
duration: 4m
warmup: 5s
runs: 3
nodes:
  node: {role: manager, count: 3, machine: aws/t3.medium, nic: {burst: {baseline: 256Mbit, credit: 6GB}}}
outside: {rtt: 10ms}
networks: {shop: {driver: overlay}}
services:
  web:
    replicas: 3
    networks: [shop]
    ports: ["8080:80"]
    work: {cpu: 200us, workers: 64}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 450/s}, response_size: 256KiB, connection: {pool: 300}, timeout: 5s}
thresholds:
  - users.latency.p50 < 12ms # as a short test would see it
  - users.errors < 15% # of the four minutes
