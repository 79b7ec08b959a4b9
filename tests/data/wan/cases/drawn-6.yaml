netsim: 1
start: cold
warmup: 10s
duration: 70s
swarm:
  engine: 28.5.2
  tasks:
    manager-1: []
    manager-2: []
    manager-3: []
    worker-1: []
    worker-2: [one.1]
nodes:
  manager:
    role: manager
    count: 3
    labels:
      site: [a, b, c]
  worker:
    count: 2
    labels:
      site: [d, e]
fabric:
  wan: {latency: 15ms, jitter: 9ms}
networks:
  app: {attachable: true}
services:
  one:
    image: {name: 'app:1', shutdown_time: 0s}
    networks: [app]
    endpoint_mode: dnsrr
    work: {cpu: 50us}
    placement:
      constraints: [node.hostname != worker-1]
containers:
  near:
    node: worker-1
    networks: [app]
load:
  new:
    from: near
    to: one
    rate: {constant: 5/s}
    timeout: 2s
  kept:
    from: near
    to: one
    rate: {constant: 5/s}
    timeout: 2s
    connection: {pool: 12}
faults:
- {at: 0s, link: leader, delay: 211ms, jitter: 144ms}
- {at: 5s, link_down: worker-2}
