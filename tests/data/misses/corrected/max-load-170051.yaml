# check: max-load
# seed: 170051
# why:
#   a long run at the low end of the max load passes: The p99 of the long runs is 7% above its limit, and stays inconclusive.
netsim: 1
name: generated-170051
duration: 30s
services:
  web:
    replicas: 2
    networks: [app]
    work:
      cpu:
        uniform: {high: 2000us}
      io_wait:
        uniform: {high: 280000us}
      workers: 1
      blocking: false
    software: puma
    placement:
      constraints: [node.role == worker]
    update_config: {order: start-first, parallelism: 1}
    calls:
    - to: api
      connection: {pool: 32, order: lifo, detect_close: on_use}
      timeout: 5s
      share: 50%
      optional: true
    - {to: db, timeout: 500ms, client: grpcio, optional: true}
    ports:
    - {published: 80, target: 80, mode: ingress}
  api:
    replicas: 2
    networks: [app]
    work:
      cpu:
        uniform: {high: 2000us}
      io_wait:
        lognormal: {mean: 5000us, cv: 0.5}
      connect_cpu: 2ms
    endpoint_mode: dnsrr
  db:
    replicas: 2
    networks: [app]
    work:
      cpu:
        uniform: {high: 2000us}
      io_wait:
        exponential: {mean: 5000us}
    software: postgres
    update_config: {order: start-first, parallelism: 1}
    endpoint_mode: dnsrr
nodes:
  manager: {role: manager, count: 1, cores: 2}
  worker: {count: 3, cores: 2}
networks:
  app: {}
underlay: {vpn: wireguard, mtu: 1500}
outside: {}
load:
  users:
    from: outside
    to: web:80
    rate: {constant: 20/s}
    connection: {pool: 2, detect_close: on_use, tls: true}
    timeout: 2s
    retries: {max: 3, backoff: 100ms, retry_on: no-response}
operations:
- {at: 12s, drain: manager-1}
- {at: 20s, activate: manager-1}
thresholds: [users.latency.p99 < 500ms, users.throughput > 8/s]
seed: 170051
