# Calls without a timeout hang for good once db has stalled.
netsim: 1
duration: 5s
runs: 2
nodes: {box: {role: manager, count: 3}}
external: {db: {rtt: 1ms, response_time: 100ms}}
services:
  web: {replicas: 2, ports: ["80:80"], work: {cpu: 1ms, workers: 2}, calls: [{to: db, connection: {pool: 2}}]}
load: {users: {from: outside, to: "web:80", rate: 10/s, timeout: 2s}}
