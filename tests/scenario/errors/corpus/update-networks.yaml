netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {shop: {}, more: {}, br: {driver: bridge}}
services:
  api: {networks: [more, shop], calls: [{to: tasks.db}]}
  web: {replicas: 2, networks: [shop], ports: ['8080:80'], calls: [{to: db}]}
  db: {replicas: 2, networks: [shop]}
load: {users: {from: outside, to: 'web:8080', rate: 1/s}}
operations:
  - {at: 1s, update: {db: {networks: [more, shop]}}}
  - {at: 2s, update: {web: {networks: [more]}}}
  - {at: 3s, update: {web: {networks: [more, shop]}}}
  - {at: 4s, update: {web: {networks: [shop, br]}}}
  - {at: 5s, update: {web: {networks: [shop, nowhere]}}}
  - {at: 6s, update: {web: {networks: [more]}}}
  - {at: 7s, update: {db: {networks: [shop]}}}
