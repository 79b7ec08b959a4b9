# How soon a dead worker is noticed, by the heartbeat period: the managers wait for three periods. A link that is dark for
# 12 s is taken for a death if the period is short. The curve: netsim sweep scenarios/sweeps/heartbeat-tradeoff.yaml
netsim: 1
name: heartbeat-tradeoff
duration: 120s
warmup: 40s
runs: 20
swarm: {dispatcher_heartbeat: 5s}
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 5, cores: 8}
networks:
  shop: {}
services:
  web: {replicas: 16, networks: [shop]}
faults:
  - {at: 5s, link_down: worker-1, for: 12s}
  - {at: 40s, crash: worker-3}
thresholds:
  - failover.gossip_removed < 12s
