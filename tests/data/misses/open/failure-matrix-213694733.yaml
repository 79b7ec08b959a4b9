# check: failure-matrix
# seed: 213694733
# why:
#   a row has the outcome of the explicit event: An update fails a request in the run of its row, and none in the three explicit runs.
#   the intervals of a row and of the explicit event overlap: The same.
#   the worst row is the worst crash, or as bad: The crash of the only manager fails fewer requests than the worst row, but the swarm does not recover.
# size:
#   a row has the outcome of the explicit event: 1.0
#   the intervals of a row and of the explicit event overlap: 1.0
#   the worst row is the worst crash, or as bad: 1.0
netsim: 1
name: generated-213694733
duration: 30s
services:
  web:
    replicas: 1
    networks: [app]
    work:
      cpu: 1000us
      io_wait:
        uniform: {high: 10000us}
    placement:
      constraints: [node.role == worker]
    update_config: {order: start-first, parallelism: 1}
    calls:
    - to: api
      connection: {pool: 2, idle: 1s}
      timeout: 5s
      dns: {once: true}
    - to: db
      connection: {pool: 2, on_error: discard_all, detect_close: on_use, idle: 1s, requests: 20}
      timeout: 500ms
      optional: true
    - {publish: jobs, timeout: 2s}
    ports:
    - {published: 80, target: 80, mode: ingress}
  api:
    replicas: 3
    networks: [app]
    work:
      cpu:
        exponential: {mean: 1000us}
      io_wait:
        uniform: {high: 10000us}
  db:
    replicas: 2
    networks: [app]
    work:
      cpu:
        uniform: {high: 2500us}
      io_wait:
        uniform: {high: 10000us}
      backlog: 4
    resources:
      limits: {cpus: 0.25}
    update_config: {order: start-first, parallelism: 2}
    endpoint_mode: dnsrr
  broker:
    networks: [app]
    work: {cpu: 100us}
  consumer:
    replicas: 2
    networks: [app]
    work:
      cpu:
        uniform: {high: 10000us}
      io_wait:
        lognormal: {mean: 5000us, cv: 0.5}
      threads: 1
    memory: {base: 100M, per_request: 20M}
    resources:
      limits: {memory: 512M}
    consume: jobs
nodes:
  manager: {role: manager, count: 1, cores: 2}
  worker: {count: 3, cores: 1}
networks:
  app: {encrypted: true}
outside: {}
queues:
  jobs: {at: broker}
load:
  users:
    from: outside
    to: web:80
    users: 200
    think_time:
      lognormal: {mean: 5000000us, cv: 0.5}
    timeout: 5s
faults:
- {at: 8s, crash: worker-1, for: 2s}
thresholds: [bottleneck.utilization < 80%]
seed: 213694733
