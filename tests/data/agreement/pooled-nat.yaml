netsim: 1
# Each node has 1,000 NAT ports, which allow 8.3 new connections per second to one address.
nodes:
  node: {role: manager, profile: ports-1000.yaml, kernel: "6.1"}
external:
  pay: {rtt: 20ms, response_time: 500ms, addresses: 1}
services:
  web: {replicas: 3, ports: ["80:80"], work: {workers: 10}, calls: [{to: pay, connection: new, timeout: 3s}]}
load:
  users: {from: outside, to: "web:80", rate: 12/s}
