netsim: 1
nodes: {m: {role: manager, count: 2}}
networks:
  a: {subnet: 10.1.0.0/30}
services: {w: {replicas: 4, networks: [a]}}
