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
  shop2:
    networks: [shop]
    ports: ["8080:81"]
  db:
    networks: [shop]
