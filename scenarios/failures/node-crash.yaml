# A worker crashes under load. The external load balancer removes it after its health check fails,
# but the other nodes keep sending connections to its tasks until gossip removes them, 5 to 9 s
# after the crash. Those connections get no response. CPU usage on the four other workers rises from
# 60% to 75%, and replacement tasks are running within 24 s.
netsim: 1
name: node-crash
duration: 45s
warmup: 5s
runs: 20
nodes:
  manager: {count: 3, role: manager, cores: 2}
  worker: {count: 5, cores: 2}
networks:
  shop: {}
services:
  web:
    replicas: 15
    networks: [shop]
    ports: ["8080:80"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 10ms}}, workers: 16}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 600/s}, timeout: 1s, connection: new}
faults:
  - {at: 5s, crash: worker-3}
thresholds:
  - failover.rerouted < 10s
  - failover.replaced < 24s
  - users.outage < 12s
  - users.errors < 5%
  - users.latency.p99 < 200ms
