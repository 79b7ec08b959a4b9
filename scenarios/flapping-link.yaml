# A worker's link goes down and up every 4 s for 40 s. A heartbeat gets through in every light phase, so the managers move
# nothing, and gossip clears the node of each suspicion before its 4 s are over, so its rows stay: for 40 s, connections
# that meet a dark phase time out, and nobody helps. A dead node would be left out after 6 s.
netsim: 1
name: flapping-link
duration: 60s
warmup: 2s
runs: 20
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 5, cores: 4}
networks:
  shop: {}
services:
  web:
    replicas: 10
    networks: [shop]
    ports: ["8080:80"]
    work: {cpu: 200us}
    placement: {constraints: [node.role == worker]}
outside: {load_balancer: {nodes: [manager-1, manager-2, manager-3]}}
load:
  users: {from: outside, to: "web:8080", rate: 60/s, timeout: 1s, connection: new}
faults:
  - {at: 5s, flap: worker-2, period: 4s, for: 40s}
thresholds:
  - users.errors < 8%
  - users.errors > 1%
  - users.outage > 15s
