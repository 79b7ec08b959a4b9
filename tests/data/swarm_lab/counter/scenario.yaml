# Startup times are from `python -m validation.swarm_lab starts`. CPU times per request are estimates.
netsim: 1
stack: stack.yml
duration: 20s
warmup: 10s
swarm:
  engine: "28.5"
  tasks: {manager-1: [app.1], manager-2: [app.2], manager-3: [app.3], worker-1: [cache.1]}
nodes:
  manager: {count: 3, role: manager, hostnames: [node-1, node-2, node-3], cores: 1, kernel: "6.12", profile: ../guest.yaml}
  worker: {count: 1, hostnames: [node-4], cores: 1, kernel: "6.12", profile: ../guest.yaml}
hypervisors:
  odd: {cores: 1, nodes: [manager-1, manager-3]}
  even: {cores: 1, nodes: [manager-2, worker-1]}
outside: {rtt: 1ms}
services:
  proxy:
    image: {name: "traefik:v3.7", startup_time: 1.7s, startup_cpu: 1.7s}
    work: {cpu: 4ms}
    calls: [{to: app}]
  app:
    image: {name: "python:3.13", startup_time: 4.2s, startup_cpu: 2.8s, listens_after: 50%}
    work: {cpu: 5ms}
    calls: [{to: cache, client: redis-py-url, request_size: 50B, response_size: 10B}]
  cache:
    image: {name: "redis:8", startup_time: 500ms, startup_cpu: 500ms}
    work: {cpu: 1ms}
load:
  new: {from: outside, to: "proxy:8080", rate: 10/s, response_size: 200B, timeout: 10s, connection: new}
  kept: {from: outside, to: "proxy:8080", rate: 10/s, response_size: 200B, timeout: 10s, connection: {pool: 40}}
