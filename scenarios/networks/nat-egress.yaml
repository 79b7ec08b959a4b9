# Containers call an external service through docker_gwbridge and source NAT. Every call opens a new
# connection, so the round trip of the TCP handshake dominates the latency.
netsim: 1
name: nat-egress
duration: 20s
warmup: 5s
nodes:
  manager: {count: 1, role: manager, cores: 2}
  worker: {count: 2, cores: 4}
outside: {clients: 10, rtt: 15ms}
networks:
  jobs: {driver: overlay}
services:
  crawler:
    replicas: 4
    networks: [jobs]
    placement: {constraints: [node.role == worker]}
    work: {cpu: 1ms, workers: 8}
load:
  fetch:
    from: crawler
    to: outside
    rate: {constant: 200/s}
    request_size: 500B
    response_size: 40KiB
    connection: new
    timeout: 5s
thresholds:
  - fetch.latency.p50 < 100ms
  - fetch.errors < 0.1%
