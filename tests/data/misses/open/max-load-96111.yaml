# check: max-load
# seed: 96111
# why:
#   a long run at the low end of the max load passes: One channel sends bursts to one task, and in 1 of 48 runs of 320 s its retries start a collapse. The thresholds pass, but the default check stays inconclusive.
# size:
#   a long run at the low end of the max load passes: 1.0
netsim: 1
name: generated-96111
duration: 40s
services:
  web:
    replicas: 2
    networks: [app]
    work:
      cpu:
        lognormal: {mean: 1000us, cv: 2}
      io_wait:
        lognormal: {mean: 40000us, cv: 2}
      workers: 2
    software: gunicorn
    calls:
    - to: api
      connection:
        pool: 32
        idle: 1s
        max_age: 8s
        keepalive: {interval: 5s, timeout: 2s, tcp: false}
        user_timeout: 3s
      timeout: 5s
      retries: {max: 3, jitter: 0.5}
      parallel: true
    autoscale:
      target: {requests: 8/s}
      max: 4
      interval: 5s
      cooldown: 5s
    ports:
    - {published: 80, target: 80, mode: ingress}
  api:
    replicas: 1
    networks: [app]
    work:
      cpu:
        lognormal: {mean: 1000us, cv: 0.5}
      io_wait:
        lognormal: {mean: 5000us, cv: 0.5}
      workers: 32
    healthcheck: {interval: 5s, timeout: 2s, retries: 2}
nodes:
  manager: {role: manager, count: 3, cores: 2}
  worker: {count: 2, cores: 1}
networks:
  app: {encrypted: true}
outside: {}
load:
  users:
    from: outside
    to: web:80
    rate:
      lognormal: {rate: 20/s, cv: 2}
    connection:
      streams: 100
      reconnect: {offline_queue: true}
    timeout: 2s
    retries: {max: 1, jitter: 0.5, retry_on: no-response}
faults:
- {at: 15s, kill_task: web.1}
- at: 15s
  partition:
  - [worker-1]
  - [manager-1, worker-2]
  for: 5s
thresholds: [users.latency.p95 < 2s, users.errors < 10%]
seed: 96111
