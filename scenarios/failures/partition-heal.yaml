# A rack with two workers is partitioned from the rest for a minute. Until the partition heals, both
# sides run tasks for the same slots.
netsim: 1
name: partition-heal
duration: 200s
warmup: 20s
runs: 20
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 6, cores: 8}
networks:
  shop: {}
services:
  web: {replicas: 18, networks: [shop]}
faults:
  - at: 5s
    partition: [[worker-1, worker-2], [manager-1, manager-2, manager-3, worker-3, worker-4, worker-5, worker-6]]
    for: 60s
thresholds:
  - failover.rerouted < 15s
  - failover.replaced < 25s
  - failover.node_back.p50 > 60s
  - failover.node_back < 75s
