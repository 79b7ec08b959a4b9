# check: interventions
# seed: 165639485
# why:
#   without a cause, the failures fall by half of its share: 'exhaust-cpu: cpu at worker-2 100%, 608 -> 605 failures'
# size:
#   without a cause, the failures fall by half of its share: 1.0
netsim: 1
seed: 165639485
duration: 20s
warmup: 2s
nodes:
  manager: {role: manager, cores: 4}
  worker: {count: 3, cores: 1, memory: 32GiB}
networks:
  mesh: {ingress: true, subnet: 10.8.0.0/20}
  app: {subnet: 10.9.0.0/20}
outside:
  load_balancer: {algorithm: random}
services:
  web:
    replicas: 4
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 8s, shutdown_time: 1s}
    work:
      cpu:
        lognormal: {mean: 19374us, cv: 0.7}
      workers: 30
      on_disconnect: finish
    calls:
    - to: api
      connection: {pool: 64}
      timeout: 2s
      retries: {max: 2, backoff: 200ms}
    - {to: search, connection: new, timeout: 1s}
    ports: ['80:80']
  api:
    replicas: 5
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 1s, shutdown_time: 1s}
    work: {cpu: 314014us, workers: 6, on_disconnect: finish, threads: 1}
    calls: []
  search:
    replicas: 3
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 1s, shutdown_time: 1s}
    work:
      cpu:
        lognormal: {mean: 12214us, cv: 0.7}
      workers: 40
      on_disconnect: cancel
    calls:
    - to: db
      connection: {pool: 16}
      timeout: 10s
  db:
    replicas: 1
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 8s, shutdown_time: 1s}
    work:
      cpu:
        lognormal: {mean: 3699us, cv: 0.7}
      workers: 30
      on_disconnect: finish
    calls: []
    healthcheck: {interval: 30s, start_period: 20s, start_interval: 1s}
load:
  users: {from: outside, to: 'web:80', rate: 30/s, timeout: 2s, connection: new}
thresholds: [users.errors < 1%]
name: exhaust-cpu
