netsim: 1
nodes:
  manager: {role: manager, count: 1}
services:
  web: {replicas: 3}
  db: {healthcheck: {interval: 5s}}
  off: {healthcheck: {interval: 5s, disable: true}}
faults:
  - {at: 1s, unhealthy: web.1}
  - {at: 1s, unhealthy: db.2}
  - {at: 1s, unhealthy: random(off)}
  - {at: 1s, unhealthy: db, share: 10%}
  - {at: 1s, kill_task: db, delay: 1s}
