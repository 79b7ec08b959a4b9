# IPVS forgets connections that are idle for more than 15 minutes and resets them on their next use.
# The workload `kept` sends one request per minute over 16 connections in turn, so each is idle for
# 16 minutes and every other round fails.
# The other workloads show fixes: `closed` closes connections after 10 idle minutes, `fewer` has
# only 14 connections, and `direct` bypasses IPVS by calling the tasks. TCP keepalive with an
# interval below 900 s also works.
netsim: 1
name: idle-900s
duration: 24h
warmup: 32m
runs: 2
nodes:
  manager: {count: 3, role: manager}
outside: {clients: 20, rtt: 5ms}
networks:
  shop: {}
services:
  app: {networks: [shop], work: {cpu: 200us}}
  db: {replicas: 3, networks: [shop], ports: ["5432:5432"], work: {cpu: 1ms}}
load:
  kept: {from: outside, to: "db:5432", rate: {constant: 1/m}, connection: {pool: 16}, timeout: 5s}
  closed: {from: outside, to: "db:5432", rate: {constant: 1/m}, connection: {pool: 16, idle: 10m}, timeout: 5s}
  fewer: {from: outside, to: "db:5432", rate: {constant: 1/m}, connection: {pool: 14}, timeout: 5s}
  direct: {from: app, to: tasks.db, rate: {constant: 1/m}, connection: {pool: 16}, timeout: 5s}
thresholds:
  - kept.errors > 49%
  - kept.errors < 51%
  - closed.errors < 0.1%
  - fewer.errors < 0.1%
  - direct.errors < 0.1%
x-netsim: {ignore: [ipvs-idle]}  # Remove this line to see the finding, which fails the run.
