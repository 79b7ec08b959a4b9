# check: worst-failure
# seed: 165639429
# why:
#   a lasting outage does not read as recovering: After the loss of a zone, the long run still fails at its first look, and recovers only later.
netsim: 1
seed: 165639429
nodes:
  manager:
    role: manager
    count: 3
    availability: drain
    labels:
      zone: [a, b, c]
  worker:
    count: 7
    labels:
      zone: [a, b, c]
outside:
  load_balancer:
    nodes: [manager]
services:
  web:
    replicas: 5
    ports: ['80:80']
    work: {cpu: 2ms, workers: 16}
    placement:
      constraints: [node.role == worker]
    calls:
    - {timeout: 1s, share: 30%, publish: jobs}
    - {client: grpcio, timeout: 1s, share: 5%, to: channel}
    - {timeout: 500ms, optional: true, share: 5%, to: optional}
    - {timeout: 500ms, retries: 2, connection: new, share: 30%, to: retries}
    - {timeout: 1s, share: 30%, to: slow-start}
    - {timeout: 1s, connection: new, discovery: 60s, share: 2%, to: tasks.polling}
    - {client: ioredis, share: 2%, to: cache}
  queue:
    replicas: 1
    work: {cpu: 1ms}
    placement:
      constraints: [node.role == worker]
  consumer:
    replicas: 2
    consume: jobs
    work: {cpu: 5ms}
    placement:
      constraints: [node.role == worker]
  channel:
    replicas: 2
    work: {cpu: 1ms}
    placement:
      constraints: [node.role == worker]
  optional:
    replicas: 3
    work: {cpu: 1ms}
    placement:
      constraints: [node.role == worker]
  retries:
    replicas: 3
    work: {cpu: 1ms}
    placement:
      constraints: [node.role == worker]
  slow-start:
    replicas: 1
    work: {cpu: 1ms}
    placement:
      constraints: [node.role == worker]
    image: {startup_time: 45s}
  polling:
    replicas: 3
    work: {cpu: 1ms}
    placement:
      constraints: [node.role == worker]
  cache:
    replicas: 1
    work: {cpu: 1ms}
    placement:
      constraints: [node.role == worker]
    endpoint_mode: dnsrr
load:
  users: {from: outside, to: 'web:80', rate: 15/s, timeout: 5s}
queues:
  jobs: {at: queue}
availability:
  node: {mtbf: 365d, mttr: 30m}
  update: {every: 30d, mttr: 30m}
