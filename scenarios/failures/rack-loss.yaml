# A rack with three workers loses power under load for 20 s. The service is spread over three racks,
# so a third of its replicas fail at once. Every third connection hangs until gossip removes those
# replicas from load balancing, after 6 to 11 s.
netsim: 1
name: rack-loss
duration: 60s
warmup: 2s
runs: 20
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 9, cores: 4, labels: {rack: [a, b, c]}}
networks:
  shop: {}
services:
  web:
    replicas: 18
    networks: [shop]
    ports: ["8080:80"]
    work: {cpu: 200us}
    placement: {constraints: [node.role == worker], preferences: [{spread: node.labels.rack}]}
outside: {load_balancer: {nodes: [manager-1, manager-2, manager-3]}}
load:
  users: {from: outside, to: "web:8080", rate: 60/s, timeout: 1s, connection: new}
faults:
  - {at: 5s, crash: rack=b, for: 20s}
thresholds:
  - failover.rerouted < 14s
  - failover.replaced < 28s
  - users.outage < 14s
  - users.errors < 6%
