# check: interventions
# seed: 165639457
# why:
#   without a cause, the failures fall by half of its share: 'exhaust-cpu: cpu at worker-2 33%, 410 -> 415 failures'
# size:
#   without a cause, the failures fall by half of its share: 1.02
netsim: 1
seed: 165639457
duration: 20s
warmup: 2s
nodes:
  manager: {role: manager, cores: 4}
  worker: {count: 4, cores: 2, memory: 32GiB}
networks:
  mesh: {ingress: true, subnet: 10.8.0.0/20}
  app: {subnet: 10.9.0.0/20}
outside:
  load_balancer: {algorithm: random}
services:
  web:
    replicas: 5
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 1s, shutdown_time: 1s}
    work:
      cpu:
        lognormal: {mean: 110346us, cv: 0.7}
      workers: 3
      on_disconnect: finish
    calls:
    - {to: api, connection: new, timeout: 1s}
    ports: ['80:80']
  api:
    replicas: 2
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 3s, shutdown_time: 1s}
    work: {cpu: 188301us, workers: 40, on_disconnect: cancel, threads: 1}
    calls:
    - to: db
      connection: {pool: 16}
      timeout: 2s
      share: 60%
    healthcheck: {interval: 30s, start_period: 20s, start_interval: 1s}
  db:
    replicas: 2
    networks: [app]
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 3s, shutdown_time: 1s}
    work:
      cpu:
        lognormal: {mean: 52561us, cv: 0.7}
      workers: 10
      on_disconnect: finish
    calls: []
    healthcheck: {interval: 30s, start_period: 20s, start_interval: 1s}
load:
  users: {from: outside, to: 'web:80', rate: 20/s, timeout: 5s}
thresholds: [users.errors < 1%]
name: exhaust-cpu
