# A worker loses its power, without any load: the control plane alone, in a tenth of a second per replication. Gossip drops its rows after 5 to 9 s, seldom later, the managers give it up after 9 to 16.5 s,
# and its replicas run elsewhere 5 s of restart delay later.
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
  - failover.gossip_removed < 12s
  - failover.node_down < 17s
  - failover.replaced < 24s
