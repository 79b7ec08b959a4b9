# A hot spot on 2,160 containers. This is the hardware of ../datacenter.yaml, but every call goes
# through a VIP on connections that are rarely replaced. The round robins of all nodes start in step,
# so a few tasks of originals get most requests, and the uplink of their rack fills in some runs.
netsim: 1
name: hot-uplink
nodes:
  manager: {count: 3, role: manager, cores: 4, memory: 16GiB, labels: {rack: [a, b, c]}, price: 60 EUR/month}
  app:
    count: 96
    cores: 8
    memory: 32GiB
    nic: {rate: 1Gbit}
    labels: {tier: app, rack: [a, b, c, d, e, f]}
    price: 110 EUR/month
  storage: # Only three racks have room for disks.
    count: 24
    cores: 8
    memory: 64GiB
    nic: {rate: 1Gbit}
    labels: {tier: storage, rack: [d, e, f]}
    price: 190 EUR/month
fabric:
  leaf_spine: {label: rack, spines: 2, uplink: 1Gbit}
networks:
  mesh: {ingress: true, subnet: 10.64.0.0/20}
  front: {subnet: 10.65.0.0/20}
  back: {subnet: 10.66.0.0/20, encrypted: true}
external:
  payments: {rtt: 30ms, response_time: 150ms, addresses: 2}
services:
  web:
    <<: &app
      placement:
        constraints: [node.labels.tier == app]
        preferences: [{spread: node.labels.rack}]
      image: {name: example/app, startup_time: 2s, shutdown_time: 1s}
      healthcheck: {interval: 10s}
      update_config: {parallelism: 24, order: start-first}
    replicas: 576
    networks: [front]
    ports: ["443:8080"]
    work: {cpu: {lognormal: {mean: 15ms}}, workers: 16}
    calls:
      - {to: catalog, response_size: {lognormal: {mean: 8KiB, cv: 1}}, connection: &keepalive {requests: 1000}, timeout: 2s}
      - {to: checkout, share: 5%, connection: *keepalive, timeout: 2s}
  catalog:
    <<: *app
    replicas: 768
    networks: [front, back]
    work: {cpu: {lognormal: {mean: 20ms}}, workers: 16}
    calls: [{to: cache, response_size: {lognormal: {mean: 2KiB, cv: 1.5}}, connection: *keepalive, timeout: 1s}]
  checkout:
    <<: *app
    replicas: 96
    networks: [front]
    work: {cpu: {lognormal: {mean: 10ms}}, workers: 16}
    calls: [{to: payments, connection: new, timeout: 1500ms}]
  thumbnails:
    <<: *app
    replicas: 480
    networks: [back]
    ports: ["8443:8080"]
    work: {cpu: {lognormal: {mean: 40ms}}, workers: 8}
    calls: [{to: originals, response_size: {lognormal: {mean: 512KiB, cv: 1}}, connection: *keepalive, timeout: 2s}]
  cache:
    <<: *app
    replicas: 96
    networks: [back]
    work: {cpu: 50us, threads: 1}
  originals:
    <<: *app
    replicas: 144
    networks: [back]
    placement: {constraints: [node.labels.tier == storage]}
    storage: host-files
    work: {cpu: 500us, io_wait: 4ms, workers: 32}
load:
  pages: {from: outside, to: "web:443", rate: 2000/s, response_size: {lognormal: {mean: 16KiB, cv: 1.5}}, connection: {pool: 2000, requests: 100}, timeout: 3s}
  images: {from: outside, to: "thumbnails:8443", rate: 900/s, response_size: {percentiles: {p50: 20KiB, p99: 80KiB, max: 200KiB}}, connection: {pool: 1000, requests: 100}, timeout: 3s}
thresholds:
  - pages.latency.p99 < 600ms
  - images.latency.p99 < 1s
  - "*.errors < 0.1%"
