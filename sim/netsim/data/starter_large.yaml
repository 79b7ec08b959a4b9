# A shop on 60 cloud machines in three zones. Replace the groups, services and load with your own.
#   netsim run FILE -o out                          Its max load, bottleneck and worst failures
#   netsim plan FILE --load 3x --zone-down -o out   What to change and buy for three times the load
netsim: 1
name: shop
duration: 10s

# A machine type brings its CPUs, memory, NIC and list price. Set `price` if you pay another.
# A list of label values goes to the nodes in turn.
nodes:
  manager: {count: 3, role: manager, machine: aws/m5.large, labels: {zone: [a, b, c]}}
  edge: {count: 6, machine: aws/c5.xlarge, labels: {tier: edge, zone: [a, b, c]}}
  app: {count: 48, machine: aws/c5.xlarge, labels: {tier: app, zone: [a, b, c]}}
  data: {count: 3, machine: aws/m5.2xlarge, price: 200 USD/month, labels: {tier: data, zone: [a, b, c]}}
fabric:
  wan: {label: zone, latency: 500us} # One way, between two zones
traffic_prices: {between_zones: 0.02 USD/GB, outbound: 0.09 USD/GB} # Examples

networks:
  backend: {subnet: 10.20.0.0/20}
outside:
  rtt: 30ms
  clients: 10000
  load_balancer: {nodes: edge, healthcheck: {interval: 5s, failures: 2}}
external:
  database: {rtt: 1ms, response_time: {lognormal: {mean: 3ms}}, private: true} # A managed one

services:
  proxy:
    software: traefik
    mode: global
    networks: [backend]
    ports: [{published: 443, target: 443, mode: host}]
    placement: {constraints: [node.labels.tier == edge]}
    work: {cpu: 400us}
    calls: [{to: tasks.web, discovery: 15s}]
  web:
    <<: &app
      networks: [backend]
      placement: {constraints: [node.labels.tier == app], preferences: [{spread: node.labels.zone}]}
    replicas: 96
    work: {cpu: {lognormal: {mean: 45ms, cv: 0.7}}, workers: 8}
    calls:
      - {to: accounts, share: 40%, timeout: 1s}
      - {to: tasks.catalog, discovery: 15s, response_size: 20kB, timeout: 2s}
  accounts:
    <<: *app
    replicas: 24
    work: {cpu: {lognormal: {mean: 8ms, cv: 0.7}}, workers: 8}
    calls: [{to: database, timeout: 1s}]
  catalog:
    <<: *app
    replicas: 96
    work: {cpu: {lognormal: {mean: 30ms, cv: 0.7}}, workers: 8}
    calls:
      - {to: cache, response_size: 10kB, timeout: 200ms, optional: true}
      - {to: database, share: 25%, count: 2, timeout: 1s}
  cache:
    replicas: 3
    networks: [backend]
    placement: {constraints: [node.labels.tier == data], preferences: [{spread: node.labels.zone}]}
    work: {cpu: 40us, threads: 1}

load:
  users:
    from: outside
    to: "proxy:443"
    rate: 800/s
    response_size: 40kB
    connection: {new_share: 20%, reuse_interval: 4s, tls: true}
    timeout: 10s

thresholds:
  - users.latency.p99 < 800ms
  - users.errors < 0.5%
