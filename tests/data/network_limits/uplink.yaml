# All data is in rack c, whose uplinks cannot carry the responses to the other racks.
netsim: 1
runs: 1
duration: 3s
warmup: 1s
nodes:
  app: {count: 6, role: manager, nic: {rate: 1Gbit}, labels: {rack: [a, b]}}
  data: {count: 3, nic: {rate: 1Gbit}, labels: {rack: c}}
fabric: {leaf_spine: {spines: 2, uplink: 100Mbit, buffer: 512KiB}}
networks: {back: {}}
services:
  web:
    replicas: 6
    networks: [back]
    ports: [{published: 80, target: 80, mode: host}]
    placement: {constraints: [node.role == manager]}
    work: {cpu: 5ms}
    calls: [{to: store, response_size: 100kB}]
  store: {replicas: 3, networks: [back], placement: {constraints: [node.role == worker]}}
load:
  users: {from: outside, to: "web:80", rate: 225/s, response_size: 4kB, timeout: 3s}
