# A small swarm near its limit, so that the analysis also tests a bottleneck and a recommendation.
netsim: 1
name: small-shop
duration: 25s
warmup: 5s
nodes:
  manager: {count: 3, role: manager, cores: 2}
  worker: {count: 6, cores: 4}
networks: {shop: {driver: overlay}}
services:
  web:
    replicas: 6
    networks: [shop]
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {lognormal: {mean: 8ms, cv: 1}}, workers: 16}
    calls: [{to: api, request_size: 400B, response_size: 4KiB}]
  api:
    replicas: 6
    networks: [shop]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {lognormal: {mean: 30ms, cv: 1}}, workers: 8}
    calls: [{to: db, request_size: 200B, response_size: 2KiB}]
  db:
    replicas: 2
    networks: [shop]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 4ms}}, workers: 16}
load:
  users: {from: outside, to: "web:80", rate: {poisson: 400/s}, request_size: 600B, response_size: 12KiB, connection: {pool: 200}, timeout: 2s}
thresholds:
  - users.latency.p99 < 500ms
  - users.errors < 0.1%
