# The Raft leader crashes. With three managers, the election takes 8 to 29 s (median 12 s). Running
# tasks are not affected, but nothing is scheduled until there is a new leader.
netsim: 1
name: leader-loss
duration: 120s
warmup: 20s
runs: 20
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 3, cores: 8}
networks:
  shop: {}
services:
  web: {replicas: 12, networks: [shop], placement: {constraints: [node.role == worker]}}
faults:
  - {at: 5s, crash: leader}
thresholds:
  - failover.leader_elected.p50 > 8s
  - failover.leader_elected.p50 < 20s
  - failover.rerouted < 10s
