netsim: 1
nodes:
  m: {role: manager, count: 1}
  worker: {count: 2}
networks:
  shop: {driver: overlay}
services:
  a: {networks: [shop], calls: [{to: b}]}
  b: {networks: [shop], calls: [{to: c}]}
  c: {networks: [shop], calls: [{to: a}]}
