netsim: 1
nodes: {m: {role: manager}}
networks:
  shop: {driver: overlay}
services:
  web: {networks: [shop], ports: ["8080:80"], calls: [{to: tasks.database}]}
  db: {networks: [shop], endpoint_mode: dnsrr, replicas: 3}
load:
  users: {from: outside, to: "web:8080", users: 1, dns: {cache: true}}
  spread: {from: outside, to: "tasks.web:8080", users: 1}
  own: {from: tasks.web, to: tasks.db, users: 1}
