netsim: 1
nodes:
  m: {role: manager, count: 2}
networks:
  shop: {driver: overlay}
services:
  web:
    networks: [shop]
    ports: [{published: 80, target: 80}]
load:
  b: {from: web, to: outside, bulk: 1GB, write_size: 0B}
  c: {from: web, to: outside, bulk: 1GB, write_size: 131072}
