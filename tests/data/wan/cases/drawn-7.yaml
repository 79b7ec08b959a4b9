netsim: 1
start: cold
warmup: 10s
duration: 70s
swarm: {engine: 28.5.2}
nodes:
  manager:
    role: manager
    count: 3
    labels:
      site: [a, a, a]
  worker:
    count: 2
    labels:
      site: [a, b]
fabric:
  wan: {latency: 19ms, jitter: 14ms}
networks:
  app: {attachable: true}
services:
  one:
    image: {name: 'app:1', shutdown_time: 0s}
    networks: [app]
    endpoint_mode: dnsrr
    work: {cpu: 50us}
    placement:
      constraints: [node.hostname == worker-2]
  job:
    image: {name: 'app:1', shutdown_time: 0s}
    networks: [app]
    endpoint_mode: dnsrr
    work: {cpu: 50us}
    replicas: 5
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
- {at: 0s, link: manager-3, loss: 35%, traffic: vxlan}
operations:
- at: 0s
  update:
    job: {force: true}
