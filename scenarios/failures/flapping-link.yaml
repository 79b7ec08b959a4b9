# A worker's link goes down and up every 4 s for 40 s. A heartbeat gets through each time the link
# is up, so the managers reschedule nothing. Gossip clears each suspicion before its 4 s timeout, so
# the tasks stay in load balancing. For the whole 40 s, connections time out whenever the link is
# down. A dead node would have been removed after 6 s.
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
