# A web shop on eleven nodes. Users reach web through the routing mesh, web calls api, and api calls
# db. The run answers the first capacity questions: what is the latency, what is the bottleneck, and
# how much headroom is left? The api nodes are the busiest, at 70% CPU on average.
#
# Health checks keep traffic away from tasks that are still starting. When it is stopped, web
# finishes its requests, but api ignores SIGTERM and is killed, so its updates fail requests. db is
# one PostgreSQL server on a network volume: it can move, but the shop is down until it has started.
netsim: 1
name: quickstart
duration: 25s
warmup: 5s
nodes:
  manager: {count: 3, role: manager, cores: 2, nic: {rate: 10Gbit}}
  worker: {count: 8, cores: 2, nic: {rate: 10Gbit}}
outside: {clients: 500, rtt: 20ms}
networks:
  shop: {driver: overlay}
services:
  web:
    replicas: 8
    networks: [shop]
    ports: [{published: 8080, target: 80}]
    placement: {constraints: [node.role == worker]}
    image: {startup_time: 1s, shutdown_time: 1s}
    healthcheck: {interval: 30s, start_period: 10s, start_interval: 1s}
    work: {cpu: {lognormal: {mean: 6ms, cv: 1}}, workers: 8}
    calls: [{to: api, request_size: 400B, response_size: 4KiB, timeout: 2s}]
  api:
    replicas: 6
    networks: [shop]
    placement: {constraints: [node.role == worker]}
    image: {startup_time: 2s, shutdown_time: never}
    healthcheck: {interval: 30s, start_period: 10s, start_interval: 1s}
    work: {cpu: {lognormal: {mean: 30ms, cv: 1}}, workers: 4}
    calls: [{to: db, request_size: 200B, response_size: 2KiB, connection: {pool: 10}, timeout: 1s}]
  db:
    replicas: 1
    storage: shared
    networks: [shop]
    placement: {constraints: [node.role == worker]}
    image: {name: "postgres:17", startup_time: 2s}
    healthcheck: {interval: 30s, start_period: 10s, start_interval: 1s}
    work: {cpu: {exponential: {mean: 3ms}}, workers: 16}
load:
  users:
    from: outside
    to: "web:8080"
    rate: {poisson: 240/s}
    request_size: 600B
    response_size: 12KiB
    connection: {pool: 200, requests: 1000, idle: 60s}
    timeout: 2s
thresholds:
  - users.latency.p99 < 500ms
  - users.errors < 0.1%
