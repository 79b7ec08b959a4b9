netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {n: {attachable: true}}
services:
  a: {networks: [n], calls: [{to: tasks.c}]}
containers:
  c: {node: m-1, networks: [n]}
