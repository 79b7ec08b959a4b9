# A document archive in four racks, behind the routing mesh, on an encrypted overlay: 368 containers.
netsim: 1
name: racks
duration: 15s
nodes:
  manager: {count: 3, role: manager, cores: 2, labels: {rack: [a, b, c]}}
  worker: {count: 16, cores: 4, memory: 16GiB, nic: {rate: 1Gbit}, labels: {rack: [a, b, c, d]}}
fabric:
  mtu: 1500
  leaf_spine: {spines: 2, uplink: 10Gbit}
networks:
  mesh: {ingress: true, subnet: 10.64.0.0/20}
  back: {subnet: 10.65.0.0/20, encrypted: true}
outside:
  load_balancer: {nodes: manager}
services:
  viewer:
    <<: &app
      networks: [back]
      placement: {constraints: [node.role == worker], preferences: [{spread: node.labels.rack}]}
      image: {name: example/app, shutdown_time: drain}
    replicas: 360
    ports: ["443:8080"]
    update_config: {parallelism: 60, delay: 2s, order: start-first}
    memory: 300M
    work: {cpu: {lognormal: {mean: 200ms, cv: 0.4}}, workers: 4}
    calls: [{to: index, connection: new, timeout: 1s}]
  index:
    <<: *app
    replicas: 8
    update_config: {parallelism: 2, order: start-first}
    memory: 1G
    work: {cpu: {lognormal: {mean: 15ms, cv: 0.5}}, io_wait: {lognormal: {mean: 80ms, cv: 0.5}}, workers: 16}
load:
  readers: {from: outside, to: "viewer:443", rate: 90/s, timeout: 4s}
thresholds: [readers.latency.p99 < 1200ms, readers.errors < 0.5%]
