# Startup times are from `python -m validation.swarm_lab starts`. CPU times per request are estimates.
netsim: 1
stack: stack.yml
duration: 20s
warmup: 10s
swarm:
  engine: "28.5"
  tasks: {manager-1: [], worker-1: [api.1], worker-2: [api.2]}
nodes:
  manager: {count: 1, role: manager, hostnames: [node-1], cores: 1, kernel: "6.12", profile: ../guest.yaml}
  worker: {count: 2, hostnames: [node-2, node-3], cores: 1, kernel: "6.12", profile: ../guest.yaml}
hypervisors:
  odd: {cores: 1, nodes: [manager-1, worker-2]}
  even: {cores: 1, nodes: [worker-1]}
outside: {rtt: 1ms}
services:
  web:
    image: {name: "nginx:1.26", startup_time: 300ms, startup_cpu: 300ms}
    work: {cpu: 3ms}
    calls: [{to: api}]
  api:
    image: {name: "node:20", startup_time: 750ms, startup_cpu: 750ms}
    work: {cpu: 3ms}
load:
  new: {from: outside, to: "web:8080", rate: 10/s, response_size: 200B, timeout: 10s, connection: new}
  kept: {from: outside, to: "web:8080", rate: 10/s, response_size: 200B, timeout: 10s, connection: {pool: 40}}
