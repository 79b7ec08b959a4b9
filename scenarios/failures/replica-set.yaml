# Redis with two replicas and three Sentinels. The node of the primary crashes. The Sentinels promote
# a replica after down-after-milliseconds (30 s by default) plus about 1 s, and every request fails
# until then. The lost member is pinned to its node, so the set ends with less redundancy.
netsim: 1
name: replica-set
duration: 60s
warmup: 2s
runs: 3
nodes:
  manager: {role: manager, count: 3, cores: 2}
  data: {count: 3, cores: 2}
services:
  api:
    replicas: 3
    ports: ["8080:80"]
    placement: {constraints: [node.role == manager]}
    work: {cpu: {exponential: {mean: 2ms}}}
    calls: [{to: sessions, timeout: 1s}]
  redis-1: {software: redis, placement: {constraints: [node.hostname == data-1]}, work: {cpu: 50us}}
  redis-2: {software: redis, placement: {constraints: [node.hostname == data-2]}, work: {cpu: 50us}}
  redis-3: {software: redis, placement: {constraints: [node.hostname == data-3]}, work: {cpu: 50us}}
  sentinel: {mode: global, placement: {constraints: [node.role == worker]}}
replica_sets:
  sessions: {software: sentinel, members: [redis-1, redis-2, redis-3], voters: [sentinel]}
load:
  users: {from: outside, to: "api:8080", rate: 50/s, connection: {pool: 200}, timeout: 5s}
faults:
  - {at: 5s, crash: data-1}
thresholds:
  - failover.promoted < 40s
  - users.outage < 40s
