netsim: 1
start: cold
stack: stack.yml
duration: 120s
warmup: 8s
swarm: {engine: "28.5"}
nodes:
  manager: {count: 1, role: manager, hostnames: [node-1], cores: 1, kernel: "6.12", profile: ../guest.yaml}
  worker: {count: 3, hostnames: [node-2, node-3, node-4], cores: 1, kernel: "6.12", profile: ../guest.yaml}
outside: {rtt: 1ms, load_balancer: {healthcheck: {through_mesh: true}}}
services:
  web: {image: &nginx {name: "nginx:1.26", startup_time: 300ms, startup_cpu: 300ms}, work: {cpu: 1ms}, calls: []}
  store: {image: *nginx, work: {cpu: 1ms}, calls: []}
  edge: {image: *nginx, work: {cpu: 2ms}, calls: [{to: web}]}
  front: {image: *nginx, work: {cpu: 2ms}, calls: [{to: store}]}
  lookup: {image: *nginx, work: {cpu: 2ms}, calls: [{to: web}]}
load:
  mesh: {from: outside, to: "web:8080", rate: 10/s, response_size: 200B, timeout: 2.5s, connection: new}
  pool: {from: outside, to: "web:8080", rate: 10/s, response_size: 200B, timeout: 2.5s, connection: {pool: 40}}
  vip: {from: outside, to: "edge:8081", rate: 10/s, response_size: 200B, timeout: 2.5s, connection: new}
  single: {from: outside, to: "front:8082", rate: 10/s, response_size: 200B, timeout: 2.5s, connection: new}
  lookup: {from: outside, to: "lookup:8083", rate: 10/s, response_size: 200B, timeout: 2.5s, connection: new}
