# A payment API in a cloud: HAProxy, Node.js, and a distant bank behind a NAT gateway.
netsim: 1
name: payments
duration: 20s
nodes:
  manager: {count: 3, role: manager, machine: gcp/e2-standard-2}
  worker: {count: 4, machine: gcp/n2-standard-4}
outside:
  load_balancer: {nodes: manager, healthcheck: {interval: 1s, failures: 2}}
  nat_gateway: {preset: gcp, ports_per_node: 256}
external:
  bank: {rtt: 80ms, response_time: {lognormal: {mean: 150ms, cv: 0.4}}}
  analytics: {rtt: 10ms, response_time: 10ms}
services:
  proxy:
    software: haproxy
    mode: global
    ports: [{published: 443, target: 443, mode: host}]
    placement: {constraints: [node.role == manager]}
    work: {cpu: 200us}
    calls:
      - to: tasks.api
        discovery: 2s
        dns: {once: false}
        timeout: 2s
        connect_timeout: 200ms
        retries: {max: 2, backoff: 0s, retry_on: connection-error, same_backend: false, other_backend: true}
        active_check: {interval: 1s, timeout: 500ms, failures: 2}
  api:
    software: node
    replicas: 8
    placement: {constraints: [node.role == worker]}
    image: {name: example/api, startup_time: 4s, shutdown_time: drain}
    healthcheck: {interval: 5s, timeout: 3s}
    update_config: {parallelism: 2, order: start-first}
    work: {cpu: {lognormal: {mean: 30ms, cv: 0.5}}}
    calls:
      - {to: bank, response_size: 1kB, connection: {pool: 20, tls: true}, timeout: 1500ms}
      - {to: analytics, share: 10%, response_size: 200B, optional: true, timeout: 100ms}
load:
  merchants: {from: outside, to: "proxy:443", rate: 70/s, response_size: 1kB, timeout: 3s}
thresholds: [merchants.latency.p99 < 900ms, merchants.errors < 0.5%]
