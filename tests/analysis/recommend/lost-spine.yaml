# One of two spines fails.
netsim: 1
duration: 10s
nodes:
  node: {role: manager, count: 2, labels: {rack: [a, b]}}
fabric:
  leaf_spine: {spines: 2, uplink: 1Gbit}
services:
  web: {replicas: 2, ports: ["80:80"]}
load:
  users: {from: outside, to: "web:80", rate: 20/s}
faults:
  - {at: 2s, switch_down: spine-1}
