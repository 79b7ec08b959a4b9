# Startup times are from `python -m validation.swarm_lab starts`. CPU times per request are estimates.
netsim: 1
stack: stack.yml
duration: 20s
warmup: 10s
swarm:
  engine: "28.5"
  tasks: {manager-1: [cache.1], worker-1: [app.1, lb.1], worker-2: [app.2, lb.2]}
nodes:
  manager: {count: 1, role: manager, hostnames: [node-1], cores: 1, kernel: "6.12", profile: ../guest.yaml}
  worker: {count: 2, hostnames: [node-2, node-3], cores: 1, kernel: "6.12", profile: ../guest.yaml}
hypervisors:
  odd: {cores: 1, nodes: [manager-1, worker-2]}
  even: {cores: 1, nodes: [worker-1]}
outside: {rtt: 1ms}
services:
  lb:
    image: {name: "haproxy:3.0", startup_time: 200ms, startup_cpu: 200ms}
    work: {cpu: 2ms}
    calls: [{to: app}]
  app:
    image: {name: "python:3.13", startup_time: 2.1s, startup_cpu: 2.1s, listens_after: 35%}
    work: {cpu: 5ms, io_wait: 300ms}
    calls: [{to: cache, client: redis-py-url, connect_timeout: 2s, request_size: 50B, response_size: 10B}]
  cache:
    image: {name: "redis:8", startup_time: 400ms, startup_cpu: 400ms}
    work: {cpu: 1ms}
load:
  new: {from: outside, to: "lb:8080", rate: 10/s, response_size: 200B, timeout: 10s, connection: new}
  kept: {from: outside, to: "lb:8080", rate: 10/s, response_size: 200B, timeout: 10s, connection: {pool: 40}}
