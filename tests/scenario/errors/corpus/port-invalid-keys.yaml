netsim: 1
nodes:
  m: {role: manager, count: 1}
  worker: {count: 2}
networks:
  shop: {driver: overlay}
services:
  web: {networks: [shop], ports: [http]}
