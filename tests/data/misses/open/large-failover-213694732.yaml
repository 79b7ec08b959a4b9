# check: large-failover
# seed: 213694732
# why:
#   a first row of a large swarm ends as a long run does: The runs of the lost zone and of the update of search reach their bound, and read as unfinished. After both, errors stay close to their limit of 0.5%.
# size:
#   a first row of a large swarm ends as a long run does: 2.0
netsim: 1
name: swarm-213694732
duration: 10s
warmup: 3s
runs: 3
nodes:
  manager:
    count: 3
    role: manager
    labels:
      zone: [a, b, c]
  worker:
    count: 84
    cores: 4
    labels:
      zone: [a, b, c]
networks:
  app: {subnet: 10.20.0.0/16}
swarm: {default_addr_pool_mask_length: 18}
outside:
  load_balancer:
    algorithm: random
    healthcheck: {interval: 5s}
services:
  web:
    replicas: 832
    networks: [app]
    placement:
      constraints: [node.role == worker]
      preferences:
      - {spread: node.labels.zone}
    image: {startup_time: 8s, shutdown_time: 1s, startup_cpu: 2.0s}
    update_config: {parallelism: 166, order: stop-first}
    work:
      workers: 32
      io_wait: 30ms
      cpu:
        lognormal: {mean: 34.78ms}
    healthcheck: {interval: 5s, start_period: 120s}
    calls:
    - to: api
      timeout: 2s
      retries: {max: 0}
      connection: {requests: 100}
    ports: ['443:8080']
  api:
    replicas: 832
    networks: [app]
    placement:
      constraints: [node.role == worker]
      preferences:
      - {spread: node.labels.zone}
    image: {startup_time: 1s, shutdown_time: 1s}
    update_config: {parallelism: 166, order: start-first}
    work:
      workers: 8
      io_wait: 10ms
      cpu:
        lognormal: {mean: 34.78ms}
    calls:
    - to: search
      timeout: 1s
      retries: {max: 0}
      connection: new
  search:
    replicas: 832
    networks: [app]
    placement:
      constraints: [node.role == worker]
      preferences:
      - {spread: node.labels.zone}
    image: {startup_time: 8s, shutdown_time: 1s}
    update_config: {parallelism: 83, order: stop-first}
    work:
      workers: 8
      io_wait: 1ms
      cpu:
        lognormal: {mean: 34.78ms}
    calls: []
load:
  users: {from: outside, to: 'web:443', rate: 1610.0/s, timeout: 4s, connection: new}
thresholds: [users.latency.p99 < 1132ms, users.errors < 0.5%]
