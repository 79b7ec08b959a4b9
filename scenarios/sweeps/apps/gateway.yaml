# The application of ../network-modes.yaml: a gateway that passes each request to an API. Both need
# little CPU time per request, so the network stack takes a large share of their nodes.
netsim: 1
name: gateway
duration: 2s
warmup: 1s
runs: 3
nodes:
  edge: {count: 3, role: manager, cores: 1, nic: {rate: 10Gbit}}
  app: {count: 3, cores: 1, nic: {rate: 10Gbit}}
outside: {rtt: 200us, load_balancer: {nodes: [edge-1, edge-2, edge-3]}}
networks:
  back: {driver: overlay}
services:
  gateway:
    mode: global
    networks: [back]
    ports: ["80:80"]
    placement: {constraints: [node.role == manager]}
    work: {cpu: {exponential: {mean: 300us}}}
    calls: [{to: api, response_size: 32KiB}]
  api:
    replicas: 3
    networks: [back]
    placement: {constraints: [node.role == worker]}
    work: {cpu: {exponential: {mean: 200us}}}
load:
  users: {from: outside, to: "gateway:80", rate: 2000/s, response_size: 32KiB, connection: {pool: 120}, timeout: 1s}
thresholds:
  - users.latency.p99 < 20ms
