netsim: 1
nodes:
  m: {role: manager, count: 2}
networks:
  shop: {driver: overlay}
services:
  web: {replicas: 2, networks: [shop]}
  db: {replicas: 2, networks: [shop]}
load:
  a: {from: web, to: db, rate: 3/s, datagram: 1500B}
