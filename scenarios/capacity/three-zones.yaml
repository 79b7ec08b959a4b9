# A SaaS product in three availability zones: 66 nodes, 870 containers. Its traffic costs several
# times as much as its nodes. The prices and failure rates are examples; set your own.
# A default run takes minutes. For the cost alone: --effort verdict --runs 1
netsim: 1
name: three-zones
duration: 3s
warmup: 2s
nodes:
  manager: {count: 3, role: manager, machine: aws/m5.large, labels: {zone: [a, b, c]}}
  edge: {count: 6, machine: aws/c5.xlarge, labels: {tier: edge, zone: [a, b, c]}}
  app: {count: 57, machine: aws/m5.2xlarge, labels: {tier: app, zone: [a, b, c]}}
fabric:
  wan: {label: zone, latency: 500us, rate: 100Gbit}
networks:
  app: {subnet: 10.20.0.0/16}
outside:
  rtt: 40ms
  load_balancer: {nodes: edge}
  nat_gateway: aws
external:
  database: {rtt: 1ms, response_time: {lognormal: {mean: 3ms}}, private: true}
  objects: {rtt: 2ms, response_time: {lognormal: {mean: 30ms}}, addresses: 8}
traffic_prices: {between_zones: 0.02 USD/GB, outbound: 0.09 USD/GB, nat_gateway: 0.045 USD/GB}
availability:
  node: {mtbf: 365d, mttr: 1h}
  zone: {mtbf: 1000d, mttr: 2h}
  update: {every: 7d}
services:
  proxy:
    software: traefik
    mode: global
    placement: {constraints: [node.labels.tier == edge]}
    ports: [{published: 443, target: 443, mode: host}]
    networks: [app]
    work: {cpu: 300us}
    calls: [{to: tasks.web, discovery: 15s}]
  web:
    <<: &app
      networks: [app]
      placement: {constraints: [node.labels.tier == app], preferences: [{spread: node.labels.zone}]}
    replicas: 400
    work: {cpu: {lognormal: {mean: 25ms}}, workers: 4}
    calls:
      - {to: accounts, timeout: 1s}
      - {to: documents, share: 40%, response_size: 150kB, timeout: 2s}
      - {to: cache, count: 3, response_size: 6kB, timeout: 200ms}
  accounts:
    <<: *app
    replicas: 200
    work: {cpu: {lognormal: {mean: 5ms}}, workers: 8}
    calls: [{to: database, count: 2, timeout: 1s}]
  documents:
    <<: *app
    replicas: 240
    work: {cpu: {lognormal: {mean: 15ms}}, workers: 8}
    calls: [{to: objects, response_size: 150kB, timeout: 2s}]
  cache:
    <<: *app
    replicas: 24
    work: {cpu: 40us, threads: 1}
load:
  users: {from: outside, to: "proxy:443", rate: 5000/s, response_size: 60kB, connection: {pool: 5000, tls: true}, timeout: 5s}
thresholds:
  - users.latency.p99 < 600ms
  - users.errors < 0.1%
