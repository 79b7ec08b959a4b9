netsim: 1
nodes: {m: {role: manager}}
networks: {shop: {driver: overlay}}
services:
  web: {networks: [shop]}
  db: {networks: [shop], calls: [{to: web, dns: {ttl: 5s}}, {to: web, dns: cached}]}
