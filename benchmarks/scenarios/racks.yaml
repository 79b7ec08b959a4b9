# 40 nodes in three racks, 500 containers. Old nodes have 4 CPUs and 1 Gbit/s, new ones 16 CPUs and 10 Gbit/s.
netsim: 1
name: photo-shop
nodes:
  manager: {count: 3, role: manager, cores: 4, memory: 16GiB, labels: {rack: [a, b, c]}, price: 60 EUR/month}
  old: {count: 18, cores: 4, memory: 32GiB, nic: {rate: 1Gbit}, labels: {rack: [a, b, c]}, price: 60 EUR/month}
  new: {count: 19, cores: 16, memory: 64GiB, nic: {rate: 10Gbit}, labels: {rack: [a, b, c]}, price: 180 EUR/month}
swarm: {default_addr_pool_mask_length: 22}
fabric:
  leaf_spine: {spines: 2, uplink: 10Gbit}
networks:
  mesh: {ingress: true}
  front: {driver: overlay}
  back: {driver: overlay}
services:
  images:
    replicas: 150
    networks: [front]
    ports: ["8081:80"]
    placement: &workers {constraints: [node.role == worker], preferences: [{spread: node.labels.rack}]}
    work: {cpu: 1ms, io_wait: 2ms}
  api:
    replicas: 260
    networks: [front, back]
    ports: ["8080:80"]
    placement: *workers
    work: {cpu: {lognormal: {mean: 20ms, cv: 1}}, workers: 8}
    calls:
      - {to: cache, count: 2, response_size: 2KiB, timeout: 200ms}
      - {to: payments, share: 5%, timeout: 3s}
  cache:
    replicas: 60
    networks: [back]
    placement: *workers
    work: {cpu: 50us, threads: 1}
  payments:
    replicas: 30
    networks: [back]
    placement: *workers
    work: {cpu: 3ms, io_wait: 200ms, workers: 16}
load:
  photos: {from: outside, to: "images:8081", rate: 3000/s, response_size: 300KiB, connection: {pool: 2000, requests: 100}, timeout: 5s}
  shoppers: {from: outside, to: "api:8080", rate: 3000/s, response_size: 8KiB, connection: {pool: 2000, requests: 100}, timeout: 5s}
  provider: {from: payments, to: outside, rate: 150/s, connection: new, timeout: 2s}
thresholds:
  - photos.latency.p99 < 500ms
  - shoppers.latency.p99 < 600ms
  - shoppers.errors < 0.1%
