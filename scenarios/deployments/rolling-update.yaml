# A rolling update of one task at a time, in stop-first order. Each step waits for the new task's
# first health check, which runs after 10 s. Clients are not affected, because a task's IPVS weight
# drops to 0 two seconds before it gets SIGTERM. Try:
#   --set services.web.update_config.order=start-first
#   --set services.web.replicas=1
netsim: 1
name: rolling-update
duration: 240s
warmup: 20s
runs: 20
nodes:
  manager: {count: 3, role: manager}
  worker: {count: 5, cores: 8}
networks:
  shop: {}
services:
  web:
    replicas: 6
    networks: [shop]
    ports: ["8080:80"]
    work: {cpu: 200us}
    image: {name: "web:1", shutdown_time: 1s}
    healthcheck: {interval: 10s}
    update_config: {parallelism: 1, delay: 2s, order: stop-first}
load:
  users: {from: outside, to: "web:8080", rate: 40/s, timeout: 1s, connection: new}
operations:
  - {at: 5s, update: {web: {image: {name: "web:2", shutdown_time: 1s}}}}
thresholds:
  - failover.replaced < 130s
  - failover.replaced.p50 > 70s
  - users.errors < 0.1%
