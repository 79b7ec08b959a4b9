# Limited by the event loop: 50 nodes, 20 services, 1,000 tasks and 20,000 req/s, each with four calls.
netsim: 1
name: busy-swarm
duration: 10s
warmup: 2s
nodes:
  manager: {count: 3, role: manager, cores: 16, nic: {rate: 10Gbit}}
  worker: {count: 47, cores: 16, nic: {rate: 10Gbit}}
swarm: {default_addr_pool_mask_length: 23}
networks:
  app: {driver: overlay, subnet: 10.1.0.0/16}
services:
  web-a: {replicas: 70, networks: [app], ports: ["8080:80"], work: {cpu: {lognormal: {mean: 6ms, cv: 1}}, workers: 16}, calls: [{to: api-a, request_size: 400B, response_size: 2KiB}]}
  api-a: {replicas: 70, networks: [app], work: {cpu: {lognormal: {mean: 8ms, cv: 1}}, workers: 16}, calls: [{to: cache-a, request_size: 400B, response_size: 2KiB}, {to: store-a, request_size: 400B, response_size: 2KiB}]}
  cache-a: {replicas: 30, networks: [app], work: {cpu: {lognormal: {mean: 200us, cv: 1}}, workers: 16}}
  store-a: {replicas: 50, networks: [app], work: {cpu: {lognormal: {mean: 3ms, cv: 1}}, workers: 16}, calls: [{to: db-a, request_size: 400B, response_size: 2KiB}]}
  db-a: {replicas: 30, networks: [app], work: {cpu: {lognormal: {mean: 4ms, cv: 1}}, workers: 16}}
  web-b: {replicas: 70, networks: [app], ports: ["8081:80"], work: {cpu: {lognormal: {mean: 6ms, cv: 1}}, workers: 16}, calls: [{to: api-b, request_size: 400B, response_size: 2KiB}]}
  api-b: {replicas: 70, networks: [app], work: {cpu: {lognormal: {mean: 8ms, cv: 1}}, workers: 16}, calls: [{to: cache-b, request_size: 400B, response_size: 2KiB}, {to: store-b, request_size: 400B, response_size: 2KiB}]}
  cache-b: {replicas: 30, networks: [app], work: {cpu: {lognormal: {mean: 200us, cv: 1}}, workers: 16}}
  store-b: {replicas: 50, networks: [app], work: {cpu: {lognormal: {mean: 3ms, cv: 1}}, workers: 16}, calls: [{to: db-b, request_size: 400B, response_size: 2KiB}]}
  db-b: {replicas: 30, networks: [app], work: {cpu: {lognormal: {mean: 4ms, cv: 1}}, workers: 16}}
  web-c: {replicas: 70, networks: [app], ports: ["8082:80"], work: {cpu: {lognormal: {mean: 6ms, cv: 1}}, workers: 16}, calls: [{to: api-c, request_size: 400B, response_size: 2KiB}]}
  api-c: {replicas: 70, networks: [app], work: {cpu: {lognormal: {mean: 8ms, cv: 1}}, workers: 16}, calls: [{to: cache-c, request_size: 400B, response_size: 2KiB}, {to: store-c, request_size: 400B, response_size: 2KiB}]}
  cache-c: {replicas: 30, networks: [app], work: {cpu: {lognormal: {mean: 200us, cv: 1}}, workers: 16}}
  store-c: {replicas: 50, networks: [app], work: {cpu: {lognormal: {mean: 3ms, cv: 1}}, workers: 16}, calls: [{to: db-c, request_size: 400B, response_size: 2KiB}]}
  db-c: {replicas: 30, networks: [app], work: {cpu: {lognormal: {mean: 4ms, cv: 1}}, workers: 16}}
  web-d: {replicas: 70, networks: [app], ports: ["8083:80"], work: {cpu: {lognormal: {mean: 6ms, cv: 1}}, workers: 16}, calls: [{to: api-d, request_size: 400B, response_size: 2KiB}]}
  api-d: {replicas: 70, networks: [app], work: {cpu: {lognormal: {mean: 8ms, cv: 1}}, workers: 16}, calls: [{to: cache-d, request_size: 400B, response_size: 2KiB}, {to: store-d, request_size: 400B, response_size: 2KiB}]}
  cache-d: {replicas: 30, networks: [app], work: {cpu: {lognormal: {mean: 200us, cv: 1}}, workers: 16}}
  store-d: {replicas: 50, networks: [app], work: {cpu: {lognormal: {mean: 3ms, cv: 1}}, workers: 16}, calls: [{to: db-d, request_size: 400B, response_size: 2KiB}]}
  db-d: {replicas: 30, networks: [app], work: {cpu: {lognormal: {mean: 4ms, cv: 1}}, workers: 16}}
load:
  users-a: {from: outside, to: "web-a:8080", rate: {poisson: 5000/s}, request_size: 600B, response_size: 8KiB, connection: {pool: 1000}, timeout: 2s}
  users-b: {from: outside, to: "web-b:8081", rate: {poisson: 5000/s}, request_size: 600B, response_size: 8KiB, connection: {pool: 1000}, timeout: 2s}
  users-c: {from: outside, to: "web-c:8082", rate: {poisson: 5000/s}, request_size: 600B, response_size: 8KiB, connection: {pool: 1000}, timeout: 2s}
  users-d: {from: outside, to: "web-d:8083", rate: {poisson: 5000/s}, request_size: 600B, response_size: 8KiB, connection: {pool: 1000}, timeout: 2s}
thresholds:
  - users-a.latency.p99 < 500ms
  - users-b.latency.p99 < 500ms
  - users-c.latency.p99 < 500ms
  - users-d.latency.p99 < 500ms
