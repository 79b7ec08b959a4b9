# How the heartbeat period affects failure detection. The managers mark a node down after three
# missed periods. With a short period, they also mistake a 12 s link outage for a crash. To plot it:
#   netsim sweep scenarios/sweeps/heartbeat-tradeoff.yaml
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
  - failover.rerouted < 12s
