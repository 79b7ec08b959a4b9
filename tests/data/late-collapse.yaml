# web is 90% busy, and its health check waits behind the requests.
netsim: 1
name: late-collapse
duration: 60s
services:
  web:
    replicas: 2
    networks: [app]
    work:
      cpu: 180000us
      io_wait:
        lognormal: {mean: 5000us, cv: 0.5}
      threads: 1
    software: puma
    placement:
      constraints: [node.role == worker]
    healthcheck: {interval: 2s, timeout: 2s, retries: 2}
    calls:
    - to: api
      connection: {pool: 8, order: lifo, tls: true, max_age: 8s}
      retries: {max: 1, backoff: 100ms}
      dns: {cache: true}
      optional: true
    - {publish: jobs, timeout: 2s}
    ports:
    - {published: 80, target: 80, mode: ingress}
  api:
    replicas: 2
    networks: [app]
    work:
      cpu:
        uniform: {high: 2000us}
      io_wait:
        exponential: {mean: 5000us}
      on_disconnect: cancel
    software: node
    placement:
      constraints: [node.role == worker]
    endpoint_mode: dnsrr
  broker:
    networks: [app]
    work: {cpu: 100us}
  consumer:
    replicas: 1
    networks: [app]
    work: {cpu: 1000us, io_wait: 90000us, workers: 1, blocking: false}
    placement:
      constraints: [node.role == worker]
    consume: jobs
nodes:
  manager: {role: manager, count: 1, cores: 2}
  worker: {count: 2, cores: 4}
networks:
  app: {}
outside:
  load_balancer: {algorithm: random}
queues:
  jobs: {at: broker}
load:
  users: {from: outside, to: 'web:80', rate: 10/s, timeout: 5s}
seed: 165639429
