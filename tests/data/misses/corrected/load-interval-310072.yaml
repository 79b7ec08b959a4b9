# check: load-interval
# seed: 310072
# why:
#   run --load passes at the low end of the max load: In a third of the deployments, both pooled connections lead to one task, which the one run of that draw can pass by chance.
netsim: 1
name: generated-310072
duration: 60s
services:
  web:
    replicas: 3
    networks: [app]
    work:
      cpu:
        exponential: {mean: 1000us}
      io_wait: 420000us
      workers: 1
      connections: 30
      connect_cpu: 2ms
    ports:
    - {published: 80, target: 80, mode: ingress}
nodes:
  manager: {role: manager, count: 1, cores: 2}
  worker: {count: 3, cores: 2}
networks:
  app: {}
outside: {}
load:
  users:
    from: outside
    to: web:80
    rate: 10/s
    connection: {pool: 2}
    timeout: 2s
seed: 310072
