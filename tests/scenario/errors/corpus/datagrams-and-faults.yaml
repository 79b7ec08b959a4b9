netsim: 1
nodes:
  m: {role: manager, count: 2}
networks:
  shop: {driver: overlay}
services:
  web:
    networks: [shop]
    ports: [{published: 53, target: 53, protocol: udp}, {published: 53, target: 53, mode: host}, {published: 54, target: 54, protocol: sctp}]
load:
  a: {from: outside, to: 'web:53', rate: 3/s, datagram: 100B}
faults:
  - {at: 1s, crash: m-2}
