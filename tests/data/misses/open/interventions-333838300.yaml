# check: interventions
# seed: 333838300
# why:
#   without a cause, the failures fall by half of its share: 'exhaust-cpu: cpu at worker-2 100%, 717 -> 409 failures'
# size:
#   without a cause, the failures fall by half of its share: 0.58
netsim: 1
seed: 333838300
duration: 20s
warmup: 2s
nodes:
  manager: {role: manager, cores: 4}
  worker: {count: 4, cores: 1, memory: 32GiB}
networks:
  mesh: {ingress: true, subnet: 10.8.0.0/20}
  app: {subnet: 10.9.0.0/20}
outside:
  load_balancer: {algorithm: random}
services:
  web:
    replicas: 6
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 8s, shutdown_time: 1s}
    work:
      cpu:
        lognormal: {mean: 12842us, cv: 0.7}
      workers: 34
      on_disconnect: finish
    calls:
    - to: api
      connection: {pool: 64}
      timeout: 2s
      share: 60%
    - to: db
      connection: {pool: 64}
      timeout: 10s
      retries: {max: 2, backoff: 200ms}
    healthcheck: {interval: 30s, start_period: 20s, start_interval: 1s}
    ports: ['80:80']
  api:
    replicas: 3
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 1s, shutdown_time: 1s}
    work:
      cpu:
        lognormal: {mean: 11586us, cv: 0.7}
      workers: 10
      on_disconnect: cancel
    calls:
    - to: search
      connection: {pool: 64}
      timeout: 10s
    healthcheck: {interval: 30s, start_period: 20s, start_interval: 1s}
  search:
    replicas: 6
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 1s, shutdown_time: 1s}
    work:
      cpu:
        lognormal: {mean: 10306us, cv: 0.7}
      workers: 5
      on_disconnect: finish
    calls: []
    healthcheck: {interval: 30s, start_period: 20s, start_interval: 1s}
  db:
    replicas: 1
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 3s, shutdown_time: 1s}
    work: {cpu: 28541us, workers: 30, on_disconnect: finish, threads: 1}
    calls: []
load:
  users: {from: outside, to: 'web:80', rate: 50/s, timeout: 5s, connection: new}
thresholds: [users.errors < 1%]
name: exhaust-cpu
