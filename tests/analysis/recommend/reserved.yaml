# An application with generous reservations and a single database, during a crash.
netsim: 1
nodes: {node: {count: 3, role: manager, cores: 4}}
services:
  web:
    replicas: 2
    ports: ["80:80"]
    image: {name: "web:1", shutdown_time: 1s, drops_queued_requests: true}
    resources: {reservations: {cpus: "2"}, limits: {memory: 1G}}
    work: {cpu: 10ms}
    calls: [{to: db}]
  db: {image: {name: "postgres:17"}}
load: {users: {from: outside, to: "web:80", rate: 20/s}}
faults: [{at: 1s, crash: node-1}]
