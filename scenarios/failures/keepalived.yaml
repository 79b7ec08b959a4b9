# The managers share a keepalived VIP, which is the only address that clients know. manager-1 holds
# it and crashes. manager-2 takes over after three missed advertisements plus its skew time, 2.6 to
# 3.6 s. New requests time out in that window, and open connections are reset.
# After it has booted, manager-1 takes the VIP back within 3.4 s, which resets the connections
# through manager-2. At 60 s, only its dockerd dies. Forwarding does not need dockerd, but the track
# script checks it, so the VIP moves within 1.7 s.
netsim: 1
name: keepalived
duration: 80s
warmup: 5s
runs: 20
nodes:
  manager: {count: 3, role: manager, cores: 2}
  worker: {count: 3, cores: 4}
outside:
  load_balancer:
    nodes: [manager-1, manager-2, manager-3]
    vrrp:
      priorities: {manager-1: 150, manager-2: 100, manager-3: 50}
      advert_int: 1s
      track_script: [{script: dockerd, interval: 1s}]
networks:
  shop: {}
services:
  web:
    replicas: 6
    networks: [shop]
    ports: ["8080:80"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 5ms}}, workers: 16}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 300/s}, timeout: 1s, connection: {pool: 50}}
faults:
  - {at: 10s, crash: manager-1, for: 10s}
  - {at: 60s, kill_daemon: manager-1, for: 10s}
thresholds:
  - failover.takeover < 4s
  - failover.takeover.p50 > 2.6s
  - users.outage < 5s
  - users.errors < 4%
