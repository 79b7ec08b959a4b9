netsim: 1
nodes: {m: {role: manager}}
networks: {a: {attachable: true}, h: {driver: host}}
services:
  s: {networks: [host, a]}
containers:
  c: {node: m-1, networks: [none, a]}
