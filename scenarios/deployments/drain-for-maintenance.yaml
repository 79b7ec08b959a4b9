# A worker is drained for maintenance. Its tasks get SIGTERM after 3 s and ignore it, so the
# replacements start only after the grace period of 10 s. Clients are not affected, because the
# tasks no longer get new connections. Try tasks that exit promptly:
#   --set services.web.image.shutdown_time=1s
netsim: 1
name: drain-for-maintenance
duration: 90s
warmup: 20s
runs: 20
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 5, cores: 8}
networks:
  shop: {}
services:
  web: {replicas: 16, networks: [shop], ports: ["8080:80"], work: {cpu: 200us}, image: {name: web}}
load:
  users: {from: outside, to: "web:8080", rate: 40/s, timeout: 1s, connection: new}
operations:
  - {at: 5s, drain: worker-2}
  - {at: 60s, activate: worker-2}
thresholds:
  - failover.replaced < 17s
  - failover.replaced.p50 > 12s
  - users.errors < 0.1%
