# check: screening
# seed: 165639431
# why:
#   a row is within a factor of 1.5, or 150 requests, of a full run: After the crash of the only manager, a health check kills web for good in one of three runs. The mean of so few runs is 9,944 failed requests with one seed, and 17,495 with another. Both say that it does not recover.
# size:
#   a row is within a factor of 1.5, or 150 requests, of a full run: 1.76
netsim: 1
name: generated-165639431
duration: 40s
services:
  web:
    replicas: 1
    networks: [app]
    work:
      cpu:
        uniform: {high: 2000us}
      io_wait:
        lognormal: {mean: 70000us, cv: 2}
      workers: 1
    healthcheck: {interval: 5s, timeout: 2s, retries: 2}
    calls:
    - to: api
      connection: {streams: 4, balance: round_robin}
      timeout: 5s
      dns: {cache: true}
    ports:
    - {published: 80, target: 80, mode: host}
  api:
    replicas: 3
    networks: [app]
    work:
      cpu:
        lognormal: {mean: 1000us, cv: 0.5}
      io_wait:
        uniform: {high: 10000us}
      workers: 32
      connect_cpu: 2ms
nodes:
  manager: {role: manager, count: 1, cores: 2}
  worker: {count: 3, cores: 4}
networks:
  app: {}
outside: {}
load:
  users:
    from: outside
    to: web:80
    users: 20
    think_time:
      exponential: {mean: 1000000us}
    connection: {pool: 8, order: lifo}
    timeout: 2s
    retries: {max: 1, backoff: 100ms}
    response_size: 64KiB
  batch: {from: web, to: api, rate: 4.0/s, timeout: 500ms, connect_timeout: 1s}
faults:
- {at: 14s, random: worker, mtbf: 30s, mttr: 5s, for: 2s}
operations:
- {at: 13s, pause: worker-1}
thresholds: [users.failed < 1]
seed: 165639431
