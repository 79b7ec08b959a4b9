# The startup times are those of the same programs in the other folders. `boot_time` is from a guest
# without tasks. CPU times per request are estimates.
netsim: 1
stack: stack.yml
runs: 10
warmup: 30s
swarm: {engine: "28.5"}
nodes:
  manager: {count: 1, role: manager, hostnames: [node-1], cores: 1, kernel: "6.12", profile: ../../guest.yaml}
  worker: {count: 2, hostnames: [node-2, node-3], cores: 1, kernel: "6.12", profile: ../../guest.yaml, boot_time: 2s}
outside: {rtt: 1ms, load_balancer: {nodes: manager}}
services:
  proxy:
    image: {name: "traefik:v3.7", startup_time: 1.7s, startup_cpu: 1.7s}
    work: {cpu: 4ms}
    calls: [{to: api}]
  api: {image: &nginx {name: "nginx:1.26", startup_time: 300ms, startup_cpu: 300ms}, work: {cpu: 1ms}, calls: []}
  front: {image: *nginx, work: {cpu: 2ms}, calls: [{to: store}]}
  store: {image: *nginx, work: {cpu: 1ms}, calls: []}
  export:
    image: {name: "node:20", startup_time: 1s, startup_cpu: 1s, shutdown_time: drain}
    work: {cpu: 3ms, io_wait: 20s, workers: 1000}
load:
  proxied: {from: outside, to: "proxy:8080", rate: 10/s, response_size: 200B, timeout: 2.5s, connection: new}
  pinned: {from: outside, to: "front:8081", rate: 10/s, response_size: 200B, timeout: 2.5s, connection: new}
  long: {from: outside, to: "export:8082", rate: 6/s, response_size: 200B, timeout: 25s, connection: new}
