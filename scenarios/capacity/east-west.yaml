# Traffic between services through a VIP. Every call passes the load balancer sandbox on the
# caller's node. Compare the queueing for CPU on the callers' nodes with the work of the database.
netsim: 1
name: east-west
duration: 20s
warmup: 5s
nodes:
  manager: {count: 1, role: manager, cores: 2}
  worker: {count: 4, cores: 4, nic: {rate: 10Gbit, mtu: 1500}}
networks:
  back: {driver: overlay}
services:
  front:
    replicas: 4
    networks: [back]
    placement: {constraints: [node.role == worker]}
    work: {cpu: 1ms, workers: 8}
  db:
    replicas: 4
    networks: [back]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 3ms}}, workers: 8}
load:
  queries:
    from: front
    to: db
    rate: {poisson: 300/s}
    request_size: 300B
    response_size: 8KiB
    connection: {pool: 16}
    timeout: 1s
thresholds:
  - queries.latency.p99 < 40ms
  - queries.errors < 0.1%
