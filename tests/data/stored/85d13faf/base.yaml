netsim: 1
name: shop
duration: 2s
warmup: 500ms
runs: 2
nodes:
  manager: {role: manager, cores: 2}
  app: {count: 2, machine: hetzner/cx23}
services:
  web:
    replicas: 2
    ports: ["80:80"]
    placement: {constraints: [node.role == worker]}
    image: {startup_time: 2s}
    work: {cpu: 20ms}
load:
  users: {from: outside, to: "web:80", rate: 10/s, connection: new, timeout: 1s}
thresholds: [users.errors < 1%, users.latency.p50 < 500ms]
