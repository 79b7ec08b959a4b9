# Connections that rest for longer than 15 minutes: IPVS forgets them, so the next request meets nothing and is answered
# with a reset. `kept` takes 16 connections in turn for a request a minute, so each rests 16 minutes; after a reset the
# next turn opens a new one, so every other turn fails. The cures: `closed` has clients that close what rested for 10
# minutes, `fewer` has 14 connections, `direct` goes round IPVS by the addresses of the tasks. TCP keep-alive below
# 900 s at either end is another.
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
