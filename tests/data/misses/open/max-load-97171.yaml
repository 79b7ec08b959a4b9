# check: max-load
# seed: 97171
# why:
#   a long run at the low end of the max load passes: A request fails in some runs only, so that "failed < 1" stays inconclusive.
# size:
#   a long run at the low end of the max load passes: 1.0
netsim: 1
name: generated-97171
duration: 60s
services:
  web:
    replicas: 1
    networks: [app]
    work:
      cpu:
        lognormal: {mean: 1000us, cv: 2}
      io_wait:
        lognormal: {mean: 40000us, cv: 2}
      workers: 8
    software: tomcat
    image: {}
    calls:
    - {to: api, timeout: 2s, count: 2, client: redis-py}
    ports:
    - {published: 80, target: 80, mode: ingress}
  api:
    replicas: 2
    networks: [app]
    work:
      cpu: 1000us
      io_wait:
        lognormal: {mean: 5000us, cv: 2}
      workers: 32
    resources:
      limits: {cpus: 0.5}
    healthcheck: {interval: 2s, timeout: 2s, retries: 2}
nodes:
  manager: {role: manager, count: 3, cores: 2}
  worker: {count: 2, cores: 4}
networks:
  app: {}
underlay: {vpn: wireguard, mtu: 1500}
outside: {}
load:
  users:
    from: outside
    to: web:80
    users: 50
    think_time:
      lognormal: {mean: 5000000us, cv: 0.5}
    timeout: 500ms
faults:
- {at: 7s, kill_daemon: manager-1, for: 2s}
thresholds: [users.failed < 1, users.throughput > 8/s]
seed: 97171
