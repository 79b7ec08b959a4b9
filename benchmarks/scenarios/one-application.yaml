# One three-tier application with 5,000 containers on 500 workers.
netsim: 1
name: one-application
nodes:
  manager: {count: 3, role: manager, cores: 8}
  worker: {count: 500, cores: 4}
networks:
  app: {subnet: 10.64.0.0/16}
  mesh: {subnet: 10.65.0.0/16, ingress: true}
services:
  web:
    replicas: 1500
    networks: [app]
    placement:
      constraints: [node.role == worker]
    work:
      cpu:
        lognormal: {mean: 8ms}
      workers: 64
    ulimits: {nofile: 65536}
    image: {name: example/app, startup_time: 2s, shutdown_time: 1s}
    healthcheck: {interval: 10s}
    update_config: {parallelism: 375, order: start-first}
    calls:
    - {to: api, timeout: 2s}
    ports: ['8080:80']
  api:
    replicas: 3000
    networks: [app]
    placement:
      constraints: [node.role == worker]
    work:
      cpu:
        lognormal: {mean: 20ms}
      workers: 64
    ulimits: {nofile: 65536}
    image: {name: example/app, startup_time: 2s, shutdown_time: 1s}
    healthcheck: {interval: 10s}
    update_config: {parallelism: 750, order: start-first}
    calls:
    - {to: db, timeout: 1s}
  db:
    replicas: 500
    networks: [app]
    placement:
      constraints: [node.role == worker]
    work:
      cpu:
        lognormal: {mean: 4ms}
      workers: 64
    ulimits: {nofile: 65536}
    image: {name: example/app, startup_time: 2s, shutdown_time: 1s}
    healthcheck: {interval: 10s}
    update_config: {parallelism: 125, order: start-first}
    calls: []
load:
  users:
    from: outside
    to: web:8080
    rate: 20000/s
    connection: {pool: 20000}
    timeout: 3s
thresholds: [users.latency.p99 < 500ms, users.errors < 0.1%]
