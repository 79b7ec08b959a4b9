netsim: 1
nodes:
  m: {role: manager, count: 2}
networks:
  shop: {driver: overlay}
services:
  web:
    networks: [shop]
    ports: [{published: 53, target: 53, protocol: udp}, {published: 80, target: 80}]
load:
  a: {from: outside, to: 'web:53', users: 3, datagram: 100B}
  b: {from: outside, to: 'web:80', rate: 3/s, datagram: 100B, response_size: 1KiB, timeout: 1s}
  c: {from: outside, to: 'web:53', rate: 3/s}
