netsim: 1
nodes:
  m: {role: manager, count: 1}
  worker: {count: 2}
networks:
  shop: {driver: overlay}
services:
  web:
    replicas: 2
    networks: [shop]
    ports: [{published: 8080, target: 80}]
  db:
    networks: [shop]
load:
  users: {from: outside, to: 'web:8080', rate: 100/s}
thresholds:
  -   users.errors <
