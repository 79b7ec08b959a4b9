netsim: 1
nodes: {m: {role: manager, count: 2}}
services:
  a: {replicas: 3, ports: [{published: 8080, target: 80, mode: host}]}
