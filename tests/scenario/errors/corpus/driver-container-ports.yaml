netsim: 1
nodes: {m: {role: manager}}
networks: {shop: {}}
services:
  web: {networks: [shop], ports: [{published: 8080, target: 80}]}
containers:
  a: {node: m-1, ports: [{published: 8080, target: 80}, {published: 9090, target: 80}]}
  b: {node: m-1, ports: [{published: 9090, target: 80}]}
