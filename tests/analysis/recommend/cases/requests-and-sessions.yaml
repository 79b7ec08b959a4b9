# Every crash fails requests, and also ends sessions whose clients never reconnect.
netsim: 1
name: classroom
nodes:
  manager: {count: 3, role: manager, cores: 2, labels: {zone: [a, b, c]}}
  worker: {count: 9, cores: 4, labels: {zone: [a, b, c]}}
networks: {back: {subnet: 10.31.0.0/22}}
queues: {mail: {at: broker}}
x-app: &app {networks: [back], placement: {constraints: [node.role == worker]}}
services:
  edge:
    <<: *app
    software: traefik
    replicas: 3
    ports: ["443:443"]
    routes:
      /api: {calls: [{to: api}]}
      /live: {calls: [{to: live}]}
  api:
    <<: *app
    software: gunicorn
    software_options: {workers: 2}
    replicas: 24
    healthcheck: {interval: 10s, start_period: 20s}
    work: {cpu: 30ms}
    calls: [{to: db, client: sqlalchemy, count: 2}, {publish: mail, share: 5%}]
  live: {<<: *app, software: node, replicas: 12, work: {cpu: 1ms}}
  mailer: {<<: *app, software: celery, replicas: 8, consume: mail, work: {cpu: 40ms}}
  broker: {<<: *app, software: rabbitmq}
  db: {<<: *app, software: postgres, work: {cpu: 1ms}}
load:
  users: {from: outside, to: "edge:443/api", rate: 150/s}
  pupils: {from: outside, to: "edge:443/live", sessions: 800, client: ws}
thresholds: [users.latency.p99 < 500ms, users.errors < 0.5%]
