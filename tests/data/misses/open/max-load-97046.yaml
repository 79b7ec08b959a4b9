# claim: max-load
# seed: 97046
# why:
#   a long run at the low end of the max load passes: The rate is so low that the long runs have too few requests to decide the p99.
netsim: 1
name: generated-97046
duration: 40s
services:
  web:
    replicas: 2
    networks: [app]
    work:
      cpu:
        uniform: {high: 2000us}
      io_wait:
        uniform: {high: 10000us}
    calls:
    - to: api
      connection: {pool: 32}
      timeout: 2s
      retries: {max: 3, retry_on: no-connection}
      count: 2
      parallel: true
    - {publish: jobs, timeout: 2s}
    ports:
    - {published: 80, target: 80, mode: ingress}
  api:
    replicas: 2
    networks: [app]
    work:
      cpu:
        exponential: {mean: 22500us}
      io_wait:
        exponential: {mean: 5000us}
    resources:
      limits: {cpus: 0.25}
    update_config: {order: start-first, parallelism: 2}
    calls:
    - to: db
      connection: {pool: 32, order: lifo, idle: 1s, max_age: 8s}
  db:
    replicas: 1
    networks: [app]
    work:
      cpu:
        exponential: {mean: 1000us}
      io_wait: 5000us
      workers: 4
    software: redis
  broker:
    networks: [app]
    work: {cpu: 100us}
  consumer:
    replicas: 3
    networks: [app]
    work:
      cpu:
        uniform: {high: 67500us}
      io_wait:
        lognormal: {mean: 5000us, cv: 2}
      backlog: 4
    resources:
      limits: {cpus: 0.25}
    healthcheck: {interval: 2s, timeout: 2s, retries: 2}
    consume: jobs
    calls:
    - {to: db, timeout: 5s, client: redis-py}
nodes:
  manager: {role: manager, count: 1, cores: 2}
  worker: {count: 2, cores: 2}
networks:
  app: {}
outside: {}
queues:
  jobs: {at: broker, size: 20, overflow: drop}
load:
  users:
    from: outside
    to: web:80
    rate: 20/s
    connection:
      streams: 4
      balance: round_robin
      on_timeout: close
      reconnect: {offline_queue: true}
    timeout: 5s
  batch: {from: web, to: api, rate: 4.0/s}
operations:
- {at: 7s, drain: worker-1}
- {at: 10s, drain: worker-1}
faults:
- {at: 12s, kill_task: consumer.1}
thresholds: [users.latency.p99 < 500ms, users.throughput > 8/s]
seed: 97046
