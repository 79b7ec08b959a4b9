# check: failure-matrix
# seed: 165639437
# why:
#   a row has the outcome of the explicit event: 'update api recovered: ExplicitResult(outcome=''unaffected'', is_ongoing=False, errors_for_s=[4.2, 1.9, 2.7, 2.5, 2.5], failed_requests=[0.0, 0.0, 0.0, 0.0, 0.0]) None'
# size:
#   a row has the outcome of the explicit event: 1.0
netsim: 1
name: generated-165639437
duration: 60s
services:
  web:
    replicas: 1
    networks: [app]
    work:
      cpu:
        lognormal: {mean: 1000us, cv: 0.5}
      io_wait:
        lognormal: {mean: 80000us, cv: 2}
      workers: 8
    resources:
      limits: {cpus: 0.5}
    placement:
      constraints: [node.role == worker]
    update_config: {order: start-first, parallelism: 1}
    calls:
    - to: api
      connection: {pool: 2, detect_close: on_use, user_timeout: 3s}
      timeout: 500ms
      request_size: 16KiB
      wait: false
    ports:
    - {published: 80, target: 80, mode: host}
  api:
    replicas: 2
    networks: [app]
    work:
      cpu: 1000us
      io_wait:
        uniform: {high: 10000us}
      blocking: false
    software: tomcat
    update_config: {order: start-first, parallelism: 2}
nodes:
  manager: {role: manager, count: 1, cores: 2}
  worker: {count: 2, cores: 4}
networks:
  app: {}
outside: {}
load:
  users: {from: outside, to: 'web:80', users: 50, think_time: 5000000us, connection: new}
seed: 165639437
