netsim: 1
nodes: {m: {role: manager, count: 2}}
services:
  a: {networks: [host], ports: [8080:80]}
