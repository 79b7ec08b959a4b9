# Has a poor value for each key that a row of data/changes.yaml sets. It is never simulated.
netsim: 1
swarm: {dispatcher_heartbeat: 30s}
nodes:
  node:
    role: manager
    count: 3
    resolver: {latency: 2s}
    labels: {rack: [a, b]}
    nic: {ring: 64, qdisc: pfifo_fast, pps: 1000/s, bond: {miimon: 5s}}
fabric: {buffer: 64KiB, leaf_spine: {convergence: 10s}}
underlay: {vpn: tinc}
outside: {load_balancer: {healthcheck: {interval: 30s}}}
networks: {default: {mtu: 600}}
queues: {jobs: {at: broker, size: 5, prefetch: 500}}
replica_sets: {store: {members: [db], failover: 5s}}
services:
  proxy:
    ports: [{published: 80, target: 80, mode: host}]
    sysctls: {ip_local_port_first: 60000}
    calls:
      - {to: tasks.web, discovery: 5m, retries: 0, connection: new}
      - to: tasks.web
        discovery: 5s
        active_check: {interval: 1m, timeout: 10ms}
        passive_check: {fail_timeout: 5m}
        limit: {concurrency: 2, hold: connection}
      - {to: tasks.web, discovery: 5s, retries: {max: 1, same_backend: true}}
  web:
    replicas: 3
    ipvs: {scheduler: sh, flags: [port]}
    memory: 100M
    resources: {reservations: {memory: 4G}}
    restart_policy: {delay: 1m}
    update_config: {delay: 1m}
    stop_grace_period: 5m
    healthcheck: {interval: 100ms, disable: true}
    work: {keepalive_timeout: 1s, backlog: 4}
    calls:
      - {to: store, connection: {detect_close: on_use}}
      - to: api
        timeout: 1s
        connect_timeout: 1ms
        dns: {once: true}
        connection: {on_timeout: keep, user_timeout: 10ms, reconnect: {backoff: 1m}}
      - {publish: jobs}
  api: {replicas: 0}
  db: {replicas: 3}
  broker: {}
  worker: {consume: jobs}
  metrics: {healthcheck: {interval: 30s, needs: [broker]}}
load:
  users: {from: outside, to: "proxy:80", rate: 1/s}
  reports: {from: web, to: metrics, rate: 1/s, datagram: 100B}
faults: [{at: 1s, crash: node-1}]
