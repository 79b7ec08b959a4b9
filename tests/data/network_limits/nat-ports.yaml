# Each call to the bank holds one of the node's 300 source NAT ports for 120 s.
netsim: 1
runs: 1
duration: 4s
warmup: 1s
nodes:
  app: {count: 3, role: manager}
  egress: {profile: few-ports.profile.yaml}
external: {bank: {rtt: 30ms, response_time: 20ms}}
services:
  web: {replicas: 3, ports: ["80:80"], placement: {constraints: [node.role == manager]}, calls: [{to: pay}]}
  pay:
    replicas: 2
    placement: {constraints: [node.role == worker]}
    calls: [{to: bank, connection: new, timeout: 500ms}]
load:
  users: {from: outside, to: "web:80", rate: 100/s, timeout: 2s}
