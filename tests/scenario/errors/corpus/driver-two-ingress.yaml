netsim: 1
nodes: {m: {role: manager}}
networks:
  door: {ingress: true, subnet: 10.5.0.0/20}
  gate: {ingress: true}
services:
  web: {networks: [door]}
