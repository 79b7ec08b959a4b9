netsim: 1
nodes: {m: {role: manager, count: 2}}
services:
  a: {ports: [{published: 8080, target: 80, mode: host}]}
  b: {ports: [8080:80]}
