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
  a: {from: outside, to: 'web:80', users: 3, write_size: 128KiB}
