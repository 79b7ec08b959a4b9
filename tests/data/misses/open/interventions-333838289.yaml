# check: interventions
# seed: 333838289
# why:
#   without a cause, the failures fall by half of its share: 'exhaust-cpu: threads at api 65%, 603 -> 497 failures'
# size:
#   without a cause, the failures fall by half of its share: 0.83
netsim: 1
seed: 333838289
duration: 20s
warmup: 2s
nodes:
  manager: {role: manager, cores: 4}
  worker: {count: 6, cores: 2, memory: 32GiB}
networks:
  mesh: {ingress: true, subnet: 10.8.0.0/20}
  app: {subnet: 10.9.0.0/20}
outside:
  load_balancer: {algorithm: random}
services:
  web:
    replicas: 3
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 3s, shutdown_time: 1s}
    work:
      cpu:
        lognormal: {mean: 21000us, cv: 0.7}
      workers: 40
      on_disconnect: finish
    calls:
    - to: api
      connection: {pool: 64}
      timeout: 1s
      retries: {max: 2, backoff: 200ms}
    - to: db
      connection: {pool: 64}
      timeout: 2s
      retries: {max: 2, backoff: 200ms}
    ports: ['80:80']
  api:
    replicas: 4
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 8s, shutdown_time: 1s}
    work: {cpu: 199082us, workers: 8, on_disconnect: finish, threads: 1}
    calls:
    - to: search
      connection: {pool: 16}
      timeout: 1s
      retries: {max: 2, backoff: 200ms}
    healthcheck: {interval: 30s, start_period: 20s, start_interval: 1s}
  search:
    replicas: 4
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 3s, shutdown_time: 1s}
    work:
      cpu:
        lognormal: {mean: 32262us, cv: 0.7}
      workers: 30
      on_disconnect: finish
    calls: []
    healthcheck: {interval: 30s, start_period: 20s, start_interval: 1s}
  db:
    replicas: 2
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 8s, shutdown_time: 1s}
    work:
      cpu:
        lognormal: {mean: 23411us, cv: 0.7}
      workers: 9
      on_disconnect: finish
    calls: []
load:
  users: {from: outside, to: 'web:80', rate: 30/s, timeout: 2s}
thresholds: [users.errors < 1%]
name: exhaust-cpu
