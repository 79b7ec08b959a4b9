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
  web2:
    networks: [shop]
    calls: [{to: dbb}]
  db:
    networks: [shop]
