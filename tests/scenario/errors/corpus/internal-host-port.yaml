netsim: 1
nodes: {m: {role: manager, count: 2}}
networks: {n: {internal: true}}
services:
  a: {networks: [n], ports: [{published: 8080, target: 80, mode: host}]}
load: {u: {from: outside, to: 'a:8080', rate: 10/s}}
