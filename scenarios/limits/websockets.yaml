netsim: 1
name: websockets
description: >-
  3,000 socket.io clients behind nginx during a rolling update. Sessions move to the tasks that are
  running at that moment and never move back, so the task that is updated last stays almost empty.
duration: 60s
warmup: 10s
runs: 3
nodes:
  node: {count: 3, role: manager}
services:
  proxy:
    software: nginx
    software_options: {worker_processes: 2, worker_connections: 4096}
    ulimits: {nofile: 16384}
    replicas: 2
    ports: ["80:80"]
    calls: [{to: chat}]
  chat:
    replicas: 3
    image: {name: "chat:1", startup_time: 2s, shutdown_time: 0s}
    healthcheck: {interval: 5s}
    work: {cpu: 1ms}
load:
  browsers: {from: outside, to: "proxy:80", sessions: 3000, client: socket-io}
operations:
  - at: 5s
    update: {chat: {image: {name: "chat:2", startup_time: 2s, shutdown_time: 0s}}}
thresholds:
  - sessions.browsers.disconnected < 30s
