# A realistic web shop on a busy day: a proxy, three routes, a cache with a 10% miss rate, a
# database with limited concurrency, a queue of orders and fire-and-forget calls to a mailer.
netsim: 1
name: web-shop
duration: 30s
warmup: 10s
nodes:
  manager: {count: 3, role: manager, cores: 2}
  worker: {count: 4, cores: 8}
networks: {shop: {driver: overlay}}
services:
  proxy:
    replicas: 2
    networks: [shop]
    ports: ["80:80"]
    work: {cpu: 200us}
    routes:
      /: {share: 70%, calls: [{to: web/, response_size: 20KiB}]}
      /search: {share: 25%, calls: [{to: web/search, response_size: 20KiB}]}
      /order: {share: 5%, calls: [{to: web/order, response_size: 20KiB}]}
  web:
    replicas: 4
    networks: [shop]
    routes:
      /: {work: {cpu: 4ms}, calls: [{to: cache}, {to: db, share: 10%}]}
      /search: {work: {cpu: 12ms}, calls: [{to: db, count: 2}]}
      /order: {work: {cpu: 8ms}, calls: [{to: db}, {publish: orders}, {to: mailer, wait: false}]}
  cache: {networks: [shop], work: {cpu: 50us}}
  db:
    networks: [shop]
    placement: {constraints: [node.role == worker]}
    work: {cpu: 1ms, io_wait: {exponential: {mean: 8ms}}, workers: 20}
  rabbitmq: {networks: [shop], work: {cpu: 100us}}
  packer: {replicas: 2, networks: [shop], consume: orders, work: {io_wait: {exponential: {mean: 200ms}}, workers: 2}}
  mailer: {networks: [shop], work: {cpu: 5ms, io_wait: 300ms}}
queues:
  orders: {at: rabbitmq, size: 10000, overflow: reject}
load:
  users: {from: outside, to: "proxy:80", rate: {poisson: 300/s}, response_size: 20KiB, connection: {pool: 500}, timeout: 5s}
thresholds:
  - users.latency.p99 < 500ms
  - users.errors < 0.1%
