# check: verdict
# seed: 165639450
# why:
#   the verdict is not inconclusive: '[''users.recovers: inconclusive at None'', ''services.api.updated: inconclusive at None'']'
netsim: 1
name: generated-165639450
duration: 30s
services:
  web:
    replicas: 2
    networks: [app]
    memory: {base: 100M, per_request: 20M}
    image: {startup_time: 2s}
    calls:
    - {to: api, timeout: 5s, client: ioredis, optional: true}
    ports:
    - {published: 80, target: 80, mode: ingress}
  api:
    replicas: 2
    networks: [app]
    resources:
      limits: {cpus: 0.25}
    placement:
      constraints: [node.role == worker]
nodes:
  manager: {role: manager, count: 1, cores: 2}
  worker: {count: 2, cores: 4}
networks:
  app: {}
outside: {rtt: 2ms}
load:
  users:
    from: outside
    to: web:80
    rate:
      lognormal: {rate: 20/s, cv: 2}
    connection: {pool: 2, requests: 20, max_age: 8s}
    timeout: 5s
operations:
- {at: 9s, reload: web}
- at: 14s
  update:
    api:
      image: {name: next, startup_time: 1s}
faults:
- at: 15s
  partition:
  - [worker-1]
  - [manager-1, worker-2]
  for: 15s
seed: 165639450
