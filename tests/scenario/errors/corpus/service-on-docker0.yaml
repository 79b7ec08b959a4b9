netsim: 1
nodes: {m: {role: manager, count: 2}}
services:
  a: {networks: [bridge]}
  b: {networks: [bridge], calls: [{to: a}]}
