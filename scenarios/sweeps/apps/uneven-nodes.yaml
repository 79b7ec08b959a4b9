# One task on each of two small and two large nodes. Every request opens a connection.
netsim: 1
name: uneven-nodes
duration: 20s
runs: 3
nodes:
  manager: {role: manager, cores: 2}
  small: {count: 2, cores: 2}
  large: {count: 2, cores: 8}
services:
  api:
    mode: global
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: 40ms, workers: 64}
load:
  users: {from: outside, to: "api:80", rate: 150/s, connection: new, timeout: 5s}
thresholds:
  - users.latency.p99 < 1s
  - users.errors < 0.1%
