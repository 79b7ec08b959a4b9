# Two racks under two spines, oversubscribed 4:1: eight 10 Gbit/s NICs share two 10 Gbit/s uplinks.
# web runs in rack a and db in rack b, so every database response crosses a spine, and rack b's
# uplinks are 50% utilized. At 6 s, a bulk copy with three flows starts. ECMP pins each flow to one
# spine, so at least two share an uplink and delay the responses on it. To find the knee:
#   netsim sweep scenarios/sweeps/leaf-spine-knee.yaml
netsim: 1
name: leaf-spine
duration: 10s
warmup: 1s
runs: 5
nodes:
  manager: {role: manager, count: 2, cores: 8, labels: {rack: [a, b]}}
  worker: {count: 14, cores: 8, labels: {rack: [a, b]}}
fabric: {leaf_spine: {label: rack, spines: 2, uplink: 10Gbit, buffer: 2MiB}}
outside: {rtt: 2ms}
networks: {shop: {driver: overlay}}
services:
  web:
    replicas: 7
    networks: [shop]
    placement: {constraints: [node.role == worker, node.labels.rack == a]}
    ports: ["8080:80"]
    work: {cpu: 100us, workers: 64}
    calls: [{to: db, request_size: 400B, response_size: 256KiB, connection: {pool: 32}}]
  db:
    replicas: 7
    networks: [shop]
    placement: {constraints: [node.role == worker, node.labels.rack == b]}
    work: {cpu: 100us, workers: 64}
load:
  users: {from: outside, to: "web:8080", rate: {poisson: 4500/s}, connection: {pool: 400}}
  copy: {from: db, to: web, bulk: 2GiB, flows: 3, start: 6s}
thresholds:
  - users.latency.p50 < 8ms
  - users.errors < 0.1%
