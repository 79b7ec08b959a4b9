netsim: 1
nodes: {m: {role: manager}}
networks: {shop: {}}
services:
  web: {networks: [shop], endpoint_mode: dnsrr, ports: [{published: 8080, target: 80}]}
