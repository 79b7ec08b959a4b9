# A reporting product in three zones, with Traefik and a managed database: 303 containers.
netsim: 1
name: zones
duration: 15s
nodes:
  edge: {count: 3, role: manager, machine: aws/c5.large, labels: {tier: edge, zone: [a, b, c]}}
  app: {count: 12, machine: aws/m5.xlarge, labels: {tier: app, zone: [a, b, c]}}
fabric:
  wan: {label: zone, latency: 500us, rate: 10Gbit}
networks:
  app: {subnet: 10.20.0.0/20}
outside:
  load_balancer: {nodes: edge, healthcheck: {interval: 1s, failures: 2}}
external:
  database: {rtt: 1ms, response_time: {lognormal: {mean: 20ms, cv: 0.5}}, private: true}
services:
  proxy:
    software: traefik
    mode: global
    networks: [app]
    ports: [{published: 443, target: 443, mode: host}]
    placement: {constraints: [node.labels.tier == edge]}
    work: {cpu: 300us}
    calls:
      - {to: tasks.web, discovery: 5s, connect_timeout: 300ms, retries: {max: 3, retry_on: connection-error}}
  web:
    <<: &app
      networks: [app]
      placement: {constraints: [node.labels.tier == app], preferences: [{spread: node.labels.zone}]}
      image: {name: example/app, shutdown_time: drain}
      update_config: {parallelism: 60, delay: 8s, order: start-first}
      resources: {limits: {cpus: 1, memory: 512M}}
      memory: 100M
    replicas: 180
    work: {cpu: {lognormal: {mean: 100ms, cv: 0.5}}, workers: 2}
    calls: [{to: reports, share: 50%, connection: new, timeout: 2s}]
  reports:
    <<: *app
    replicas: 120
    work: {cpu: {lognormal: {mean: 120ms, cv: 0.5}}, workers: 2}
    calls: [{to: database, connection: {pool: 2}, timeout: 1s}]
load:
  users: {from: outside, to: "proxy:443", rate: 80/s, timeout: 4s}
thresholds: [users.latency.p99 < 1200ms, users.errors < 0.5%]
