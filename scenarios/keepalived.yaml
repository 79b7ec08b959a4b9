# The managers share one virtual address by keepalived, and outside clients know nothing else. manager-1 holds it and
# loses its power: nobody hears the last goodbye, so manager-2 takes the address after three missed advertisements and its
# skew, 2.6 to 3.6 s. Requests that begin meanwhile time out, and what was open by manager-1 is reset at its next packet.
# When manager-1 has booted it takes the address back after 3.4 s: nobody waits, but connections by manager-2 are reset.
# At 60 s only its dockerd dies. Packets need no dockerd, but the script asks for it, so the address moves within 1.7 s.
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
