# An application behind Traefik, which polls the task list every 15 s.
netsim: 1
duration: 50s
warmup: 6s
runs: 3
nodes: {manager: {count: 3, role: manager}, worker: {count: 4}}
networks: {web: {}}
services:
  traefik:
    software: traefik
    networks: [web]
    ports: [{published: 80, target: 80, mode: host}]
    placement: {constraints: [node.hostname == manager-1]}
    calls: [{to: app}]
  app:
    replicas: 4
    networks: [web]
    placement: {constraints: [node.role == worker]}
    image: {name: "app:1", startup_time: 1500ms, shutdown_time: 10ms}
    work: {io_wait: 2ms}
load: {users: {from: outside, to: "traefik:80", rate: 50/s, timeout: 100s}}
operations: [{at: 5s, update: {app: {image: {name: "app:2", startup_time: 1500ms, shutdown_time: 10ms}}}}]
