# check: max-load
# seed: 310021
# why:
#   a long run at the low end of the max load passes: A request fails in some runs only, so that "failed < 1" stays inconclusive.
# size:
#   a long run at the low end of the max load passes: 1.0
netsim: 1
name: generated-310021
duration: 40s
services:
  web:
    replicas: 2
    networks: [app]
    work:
      cpu: 1000us
      io_wait:
        exponential: {mean: 160000us}
      workers: 8
    resources:
      limits: {cpus: 0.5}
    healthcheck: {interval: 2s, timeout: 2s, retries: 2}
    calls:
    - to: api
      connection: {pool: 8, detect_close: on_use, idle: 1s}
      timeout: 500ms
      wait: false
    ports:
    - {published: 80, target: 80, mode: host}
  api:
    replicas: 2
    networks: [app]
    work: {cpu: 1000us, io_wait: 5000us, workers: 32, on_disconnect: cancel}
nodes:
  manager: {role: manager, count: 3, cores: 2}
  worker: {count: 2, cores: 2}
networks:
  app: {}
outside: {}
load:
  users:
    from: outside
    to: web:80
    users: 20
    think_time: 1000000us
    connection: {pool: 2, order: lifo, max_age: 8s}
    timeout: 500ms
    retries: {max: 1, backoff: 100ms, jitter: 0.5, retry_on: no-response}
faults:
- {at: 10s, unhealthy: web.1, for: 15s}
thresholds: [users.failed < 1]
seed: 310021
