netsim: 1
nodes:
  m: {role: manager, count: 1}
  worker: {count: 2}
networks: {a: {}, b: {}}
services:
  web: {networks: [a], calls: [{to: db}]}
  db: {networks: [b]}
