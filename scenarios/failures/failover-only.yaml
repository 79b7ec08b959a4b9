# A worker crashes without any load, so only the control plane is simulated (0.1 s per run). Gossip
# usually removes its tasks from load balancing after 5 to 9 s. The managers mark it down after 9 to
# 16.5 s, and its replicas start on other nodes after the restart delay of 5 s.
netsim: 1
name: failover-only
duration: 60s
warmup: 20s
runs: 20
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 5, cores: 8}
networks:
  shop: {}
services:
  web: {replicas: 16, networks: [shop]}
faults:
  - {at: 5s, crash: worker-3}
thresholds:
  - failover.rerouted < 12s
  - failover.node_down < 17s
  - failover.replaced < 24s
