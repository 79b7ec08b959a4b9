# Startup times are from `python -m validation.swarm_lab starts`. CPU times per request are estimates.
netsim: 1
stack: stack.yml
duration: 20s
warmup: 10s
swarm:
  engine: "28.5"
  tasks: {manager-1: [], worker-1: [web.1, app.1], worker-2: [web.2, app.2], worker-3: [db.1]}
nodes:
  manager: {count: 1, role: manager, hostnames: [node-1], cores: 1, kernel: "6.12", profile: ../guest.yaml}
  worker: {count: 3, hostnames: [node-2, node-3, node-4], cores: 1, kernel: "6.12", profile: ../guest.yaml}
hypervisors:
  odd: {cores: 1, nodes: [manager-1, worker-2]}
  even: {cores: 1, nodes: [worker-1, worker-3]}
outside: {rtt: 1ms}
services:
  web:
    image: {name: "nginx:1.26", startup_time: 300ms, startup_cpu: 300ms}
    work: {cpu: 3ms}
    calls: [{to: app}]
  app:
    image: {name: "python:3.13", startup_time: 2.4s, startup_cpu: 2.4s, listens_after: 45%}
    work: {cpu: 5ms}
    calls:
      - to: db
        client: psycopg
        connection: {pool: 2, detect_close: on_use}
        request_size: 50B
        response_size: 100B
  db:
    image: {name: "postgres:17", startup_time: 1.1s, startup_cpu: 1.1s}
    work: {cpu: 2ms}
load:
  new: {from: outside, to: "web:8080", rate: 10/s, response_size: 200B, timeout: 10s, connection: new}
  kept: {from: outside, to: "web:8080", rate: 10/s, response_size: 200B, timeout: 10s, connection: {pool: 40}}
