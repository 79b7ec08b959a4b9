netsim: 1
nodes: {m: {role: manager}}
networks: {shop: {subnet: 10.9.0.0/28}}
services: {web: {replicas: 30, networks: [shop]}}
