netsim: 1
nodes: {worker: {count: 2}}
networks:
  shop: {driver: overlay}
services: {web: {networks: [shop]}}
