# Startup times are from `python -m validation.swarm_lab starts`. CPU times per request are estimates.
netsim: 1
stack: stack.yml
duration: 20s
warmup: 10s
swarm:
  engine: "28.5"
  tasks: {manager-1: [], worker-1: [api.1], worker-2: [api.2], worker-3: [lb.1]}
nodes:
  manager: {count: 1, role: manager, hostnames: [node-1], cores: 1, kernel: "6.12", profile: ../guest.yaml}
  worker: {count: 3, hostnames: [node-2, node-3, node-4], cores: 1, kernel: "6.12", profile: ../guest.yaml}
hypervisors:
  odd: {cores: 1, nodes: [manager-1, worker-2]}
  even: {cores: 1, nodes: [worker-1, worker-3]}
outside: {rtt: 1ms}
services:
  lb:
    image: {name: "haproxy:3.0", startup_time: 500ms, startup_cpu: 500ms}
    work: {cpu: 2ms}
    calls: [{to: tasks.api}]
  api:
    image: {name: "node:20", startup_time: 5s, startup_cpu: 1s}
    work: {cpu: 3ms}
load:
  new: {from: outside, to: "lb:8080", rate: 10/s, response_size: 200B, timeout: 10s, connection: new}
  kept: {from: outside, to: "lb:8080", rate: 10/s, response_size: 200B, timeout: 10s, connection: {pool: 40}}
