# Two of three managers fail, and then a worker. Gossip still removes the worker's tasks from load
# balancing, but without a quorum they are not replaced until a manager returns.
netsim: 1
name: quorum-loss
duration: 150s
warmup: 20s
runs: 20
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 4, cores: 8}
networks:
  shop: {}
services:
  web: {replicas: 12, networks: [shop], placement: {constraints: [node.role == worker]}}
faults:
  - {at: 5s, crash: manager-1, for: 40s}
  - {at: 5s, crash: manager-2}
  - {at: 20s, crash: worker-1}
thresholds:
  - failover.rerouted < 17s
  - failover.replaced.p50 > 50s
