# The application of ../hot-spot.yaml. Each of 12 nodes has one caller with a few connections, and
# its round robin sends them to the same few of the 60 tasks.
netsim: 1
name: pooled-calls
duration: 20s
nodes:
  manager: {count: 3, role: manager, cores: 8}
  worker: {count: 9, cores: 8}
networks:
  app: {}
services:
  web:
    mode: global
    networks: [app]
    ports: ["80:80"]
    work: {cpu: 1ms}
    calls: [{to: api, client: aiohttp}]
  api:
    replicas: 60
    networks: [app]
    work: {cpu: 20ms, threads: 1}
  proxy: # Only one variant uses it.
    software: traefik
    replicas: 0
    networks: [app]
    work: {cpu: 500us}
    calls: [{to: tasks.api, algorithm: two-choices}]
load:
  users: {from: outside, to: "web:80", rate: 300/s}
thresholds:
  - users.latency.p99 < 100ms
