# A shop on five servers: nginx, a Python application, PgBouncer and PostgreSQL.
netsim: 1
name: shop
duration: 20s
nodes:
  app: {count: 3, role: manager, cores: 4, memory: 8GiB, labels: {tier: app}}
  data: {count: 2, cores: 2, memory: 8GiB, labels: {tier: data}}
services:
  proxy:
    software: nginx
    replicas: 2
    ports: ["443:443"]
    placement: &app {constraints: [node.labels.tier == app]}
    work: {cpu: 400us}
    calls: [{to: web, timeout: 3s}]
  web:
    software: gunicorn
    software_options: {workers: 3, threads: 4}
    replicas: 3
    placement: *app
    resources: {limits: {cpus: 3, memory: 2G}}
    memory: {base: 400M, per_request: 30M}
    healthcheck: {interval: 5s, timeout: 3s}
    update_config: {order: start-first}
    work: {cpu: {lognormal: {mean: 60ms, cv: 0.5}}}
    calls: [{to: pooler, connection: {pool: 12}, timeout: 2s}]
  pooler:
    software: pgbouncer
    placement: &data {constraints: [node.labels.tier == data]}
    work: {cpu: 100us}
    calls: [{to: db, connection: {pool: 30}, limit: {concurrency: 30, queue_timeout: 2s, hold: request}}]
  db:
    software: postgres
    placement: *data
    resources: {limits: {cpus: 1}}
    work: {cpu: {lognormal: {mean: 6ms, cv: 0.5}}, io_wait: {lognormal: {mean: 50ms, cv: 0.5}}}
load:
  users: {from: outside, to: "proxy:443", rate: 60/s, connection: {pool: 120, requests: 50}, timeout: 4s}
thresholds: [users.latency.p99 < 600ms, users.errors < 0.5%]
