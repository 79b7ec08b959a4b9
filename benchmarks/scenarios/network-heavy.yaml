# 2,000 containers in 20 racks exchange large responses over an encrypted overlay and slow uplinks.
netsim: 1
name: network-heavy
nodes:
  manager:
    count: 3
    role: manager
    cores: 8
    labels:
      rack: [r0, r1, r2]
  worker:
    count: 500
    cores: 4
    nic: {rate: 1Gbit}
    labels:
      rack: [r0, r1, r2, r3, r4, r5, r6, r7, r8, r9, r10, r11, r12, r13, r14, r15, r16, r17, r18, r19]
networks:
  app: {subnet: 10.64.0.0/16, encrypted: true}
  mesh: {subnet: 10.65.0.0/16, ingress: true}
services:
  web:
    replicas: 1000
    networks: [app]
    placement:
      constraints: [node.role == worker]
    work:
      cpu:
        lognormal: {mean: 2ms}
      workers: 64
    ulimits: {nofile: 65536}
    image: {name: example/app, startup_time: 2s, shutdown_time: 1s}
    healthcheck: {interval: 10s}
    update_config: {parallelism: 250, order: start-first}
    calls:
    - {to: store, response_size: 256KiB, timeout: 2s}
    ports: ['8080:80']
  store:
    replicas: 1000
    networks: [app]
    placement:
      constraints: [node.role == worker]
    work:
      cpu:
        lognormal: {mean: 1ms}
      workers: 64
    ulimits: {nofile: 65536}
    image: {name: example/app, startup_time: 2s, shutdown_time: 1s}
    healthcheck: {interval: 10s}
    update_config: {parallelism: 250, order: start-first}
    calls: []
    endpoint_mode: dnsrr
load:
  users:
    from: outside
    to: web:8080
    rate: 6000/s
    connection: {pool: 6000}
    timeout: 3s
    response_size: 32KiB
  egress: {from: web, to: outside, rate: 1000/s, response_size: 40KiB, connection: new, timeout: 3s}
thresholds: [users.latency.p99 < 500ms, users.errors < 0.1%]
fabric:
  leaf_spine: {spines: 2, uplink: 1Gbit}
