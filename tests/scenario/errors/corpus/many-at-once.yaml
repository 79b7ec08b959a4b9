netsim: 1
duration: 60
nodes:
  m: {role: boss, cores: 0}
networks: {shop: {driver: overlay, mtu: 9}}
services:
  web: {networks: [shop], ports: [{published: 8080}]}
lood: {}
