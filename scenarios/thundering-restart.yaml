# Ten workers lose power together and come back together: their agents register at once and everything starts at once.
# The scheduler has put what it could on the two workers that are left; nothing is moved back when the others return.
netsim: 1
name: thundering-restart
duration: 120s
warmup: 20s
runs: 20
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 12, cores: 4, labels: {room: [a, b, a, a, a, a]}}
networks:
  shop: {}
services:
  web: {replicas: 60, networks: [shop], placement: {constraints: [node.role == worker]}}
  agent: {mode: global, networks: [shop]}
faults:
  - {at: 5s, crash: room=a, for: 10s}
thresholds:
  - failover.node_down < 17s
  - failover.replaced < 60s
  - failover.node_back < 60s
