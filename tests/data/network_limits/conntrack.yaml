# All connections enter through one node, whose table keeps each for 120 s.
netsim: 1
runs: 1
duration: 4s
warmup: 1s
nodes:
  edge: {role: manager, profile: small-table.profile.yaml}
  worker: {count: 3}
outside: {load_balancer: {nodes: [edge-1]}}
services:
  web: {replicas: 6, ports: ["80:80"], placement: {constraints: [node.role == worker]}, work: {cpu: 2ms}}
load:
  users: {from: outside, to: "web:80", rate: 200/s, connection: new, timeout: 500ms}
