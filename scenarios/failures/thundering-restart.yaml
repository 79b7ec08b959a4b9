# Ten workers lose power and come back at the same time, so their agents all register and start
# tasks at once. In the meantime, the scheduler has placed what it could on the two remaining
# workers. It does not rebalance those tasks when the others return.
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
