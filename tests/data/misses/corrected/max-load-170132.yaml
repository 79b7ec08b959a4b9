# check: max-load
# seed: 170132
# why:
#   a long run at the low end of the max load passes: The threads of web are nearly saturated, and the runs of the search end before its queue has grown.
netsim: 1
name: generated-170132
duration: 150s
services:
  web:
    replicas: 1
    networks: [app]
    work:
      cpu: 1000us
      io_wait:
        lognormal: {mean: 5000us, cv: 0.5}
    software: puma
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 2s}
    calls:
    - {to: api, connection: new, timeout: 2s, parallel: true}
    ports:
    - {published: 80, target: 80, mode: host}
  api:
    replicas: 1
    networks: [app]
    work:
      cpu:
        lognormal: {mean: 1000us, cv: 0.5}
      io_wait: 10000us
      workers: 1
    autoscale:
      target: {requests: 8/s}
      max: 4
      interval: 5s
      cooldown: 5s
nodes:
  manager: {role: manager, count: 1, cores: 2}
  worker:
    count: 3
    cores: 4
    nic: {rate: 100Mbit}
networks:
  app: {}
outside:
  load_balancer: {algorithm: random}
  rtt: 2ms
load:
  users:
    from: outside
    to: web:80
    rate: 5/s
    connection: {streams: 100, balance: round_robin}
    connect_timeout: 1s
  batch:
    from: web
    to: api
    rate: 1.0/s
    connection: {pool: 2, order: lifo}
    timeout: 2s
faults:
- at: 14s
  partition:
  - [manager-1]
  - [worker-1, worker-2]
thresholds: [users.latency.p99 < 500ms]
seed: 170132
