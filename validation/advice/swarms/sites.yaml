# A search API in three sites that WireGuard connects, with keepalived, gRPC and a replica set.
netsim: 1
name: sites
duration: 20s
nodes:
  front: {count: 3, role: manager, cores: 2, labels: {site: [a, b, c]}}
  back: {count: 6, cores: 4, labels: {site: [a, b, c]}}
fabric:
  wan: {latency: 4ms, rate: 200Mbit}
underlay: {vpn: wireguard}
networks:
  app: {mtu: 1370}
outside:
  load_balancer: {nodes: front, vrrp: {advert_int: 1s}}
replica_sets:
  store: {members: [mongo], software: mongodb, software_options: {election_timeout_ms: 2000}}
services:
  gateway:
    mode: global
    networks: [app]
    ports: ["443:443"]
    placement: {constraints: [node.role == manager]}
    image: {name: example/gateway, shutdown_time: drain}
    work: {cpu: 3ms}
    calls:
      - to: tasks.ranker
        connection: {streams: 100, balance: round_robin, max_age: 10s, keepalive: {interval: 2s, timeout: 1s}}
        timeout: 1500ms
  ranker:
    software: go
    software_options: {gomaxprocs: 2, sigterm_handler: "true"}
    replicas: 6
    networks: [app]
    placement: &back {constraints: [node.role == worker], preferences: [{spread: node.labels.site}]}
    update_config: {order: start-first, delay: 3s}
    work: {cpu: {lognormal: {mean: 110ms, cv: 0.4}}}
    calls: [{to: store, connection: {pool: 10}, timeout: 500ms}]
  mongo:
    replicas: 3
    networks: [app]
    endpoint_mode: dnsrr
    storage: replicated
    placement: *back
    work: {cpu: 3ms, io_wait: 5ms}
load:
  queries: {from: outside, to: "gateway:443", rate: 55/s, response_size: 2kB, timeout: 3s}
thresholds: [queries.latency.p99 < 600ms, queries.errors < 0.5%]
